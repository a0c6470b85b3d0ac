/** Random numbers that depend only on a seed, so that a failed run can be repeated. Recorded seeds rely on the exact sequence. */

/** Returns a replacement for `Math.random`: Mulberry32 (Tommy Ettinger, public domain). */
export function seededRandom(seed: number): () => number {
  let state = seed | 0;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Draws from `seededRandom`. It also serves as the engine's port `Random`. */
export class SeededRandom {
  readonly fraction: () => number;

  constructor(seed: number) {
    this.fraction = seededRandom(seed);
  }

  /** Returns a whole number from 0 to `limit - 1`. */
  below(limit: number): number {
    return (this.fraction() * 2 ** 32) % limit;
  }

  pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.fraction() * list.length)]!;
  }

  bits63(): string {
    const high = BigInt(Math.floor(this.fraction() * 0x7fffffff));
    const low = BigInt(Math.floor(this.fraction() * 0x100000000));
    return ((high << 32n) | low | 1n).toString();
  }
}
