/** What the programs in the folders of released builds get. */
import type { LoggerService } from '@nestjs/common';

export interface Surroundings {
  /** Base URL of a coordinator that knows the participant `shop`, and finds it by its announcements. */
  readonly coordinator: string;
  /** The participant's key. */
  readonly key: string;
  /** URL of the NATS server. */
  readonly nats: string;
  /** For the program. */
  readonly port: number;
  /** The SQLite file of the program, which does not exist yet. */
  readonly file: string;
  readonly logger: LoggerService;
  until(what: string, condition: () => Promise<boolean>): Promise<void>;
}

/** For a program that embeds its coordinator. */
export interface EmbeddedSurroundings extends Pick<Surroundings, 'until'> {
  /** URL of a PostgreSQL database that has the tables of the participant library. */
  readonly database: string;
  readonly logger: Pick<Console, 'info' | 'warn' | 'error'>;
}
