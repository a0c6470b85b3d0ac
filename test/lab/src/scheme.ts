/** What the lab compares: schemes of taking stock, behind one interface. */

export interface Line {
  readonly sku: string;
  readonly quantity: number;
}

export interface Order {
  readonly id: string;
  readonly lines: readonly Line[];
}

export type Answer = 'taken' | 'refused';

/**
 * Awaited between a read of the stock and the write that relies on it, between lines and other steps, and before a COMMIT, so that a check can
 * stop an order there.
 */
export type Gap = (where: 'read' | 'line' | 'commit') => Promise<void>;

export interface Stock {
  /** Attempts that it had to repeat, and the deadlocks among their reasons. */
  readonly conflicts?: { readonly retries: number; readonly deadlocks: number };
  /** Adds new SKUs. */
  fill(units: ReadonlyMap<string, number>): Promise<void>;
  /** Takes all lines or none. A throw means that the outcome is unknown: the caller repeats with the same order id. */
  take(order: Order, gap: Gap): Promise<Answer>;
  /** The merchant adds units. */
  adjust(sku: string, by: number): Promise<void>;
  left(sku: string): Promise<number>;
  /** Repairs what killed callers have left. Called before the final count. */
  repair?(): Promise<void>;
  /** Cuts the link between two regions, and restores it. Only stocks in several regions have one. */
  cut?(): void;
  join?(): void;
  close(): Promise<void>;
}

/** URLs, which other processes can use, too. */
export interface Servers {
  /** A database of MariaDB for this scheme alone. */
  readonly database: string;
  /** Missing if no Redis is installed. */
  readonly redis?: string;
}

export interface Scheme {
  readonly name: string;
  /** For test/lab/README.md. */
  readonly how: string;
  /** The checks that must catch it; none for a safe scheme. */
  readonly breaks: readonly CheckName[];
  /** It gets this share of the orders, because each of them meets many conflicts. Default: 1. */
  readonly share?: number;
  /** It has no servers or callers that could fail, but a link between regions. */
  readonly isInMemory?: boolean;
  open(servers: Servers): Promise<Stock>;
}

export const checkNames = [
  'race',
  'pause',
  'late-commit',
  'aba',
  'together',
  'repeat',
  'lost-answer',
  'basket',
  'edit',
  'caller-killed',
  'server-killed',
  'partition',
] as const;

export type CheckName = (typeof checkNames)[number];
