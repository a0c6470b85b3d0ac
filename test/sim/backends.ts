/** Selects the store of a seed: the SQLite adapter in memory for every tenth seed, otherwise maps. */
import { type OpenBackend, openMemory, prepareSqlite } from './simulator/index.js';

const EVERY_SO_MANY = 10;

export class Backends {
  private constructor(
    /** `null` if the driver for SQLite in memory is not installed. */
    readonly sqlite: OpenBackend | null,
  ) {}

  static async prepare(): Promise<Backends> {
    try {
      return new Backends(await prepareSqlite());
    } catch {
      return new Backends(null);
    }
  }

  isOnSqlite(seed: number): boolean {
    return this.sqlite !== null && seed % EVERY_SO_MANY === 0;
  }

  of(seed: number): OpenBackend {
    return this.sqlite !== null && this.isOnSqlite(seed) ? this.sqlite : openMemory;
  }
}
