/** Bounds the series of labels whose values users choose, such as the names of transactions, and keeps those that are used most. */

/** How many keys without a place are counted. The counts start again when there are more. */
const MAX_CANDIDATES = 10_000;
/** A key competes for a place at each multiple of this count, so a name that contains an id never does, and causes no churn of series. */
const COMPETES_EVERY = 10;

interface Place<Value> {
  readonly value: Value;
  uses: number;
}

/**
 * A map with a limited number of places. Once it is full, a new key takes the place of the least used one when it has been used more than
 * twice as often, so keys that merely came first do not keep out a busy one, and equally busy keys do not take turns.
 */
export class Frequent<Value> {
  readonly #places = new Map<string, Place<Value>>();
  readonly #candidates = new Map<string, number>();

  constructor(private readonly maxSize: number) {}

  /** Counts a use of the key. Returns its value, which `create` makes when the key gets a place, or `undefined` if it has none. */
  use(key: string, create: () => Value): Value | undefined {
    const place = this.#places.get(key) ?? this.#admit(key, create);
    if (place !== undefined) place.uses += 1;
    return place?.value;
  }

  *values(): Iterable<Value> {
    for (const { value } of this.#places.values()) yield value;
  }

  #admit(key: string, create: () => Value): Place<Value> | undefined {
    const uses = this.#candidates.get(key) ?? 0;
    if (this.#places.size >= this.maxSize && !this.#evictFor(uses + 1)) {
      if (uses === 0 && this.#candidates.size >= MAX_CANDIDATES) this.#candidates.clear();
      this.#candidates.set(key, uses + 1);
      return undefined;
    }
    const place = { value: create(), uses };
    this.#candidates.delete(key);
    this.#places.set(key, place);
    return place;
  }

  #evictFor(uses: number): boolean {
    if (uses % COMPETES_EVERY !== 0) return false;
    const [key, least] = [...this.#places].reduce((one, other) => (other[1].uses < one[1].uses ? other : one));
    return uses > 2 * least.uses && this.#places.delete(key);
  }
}
