/**
 * The randomness of a run, derived from its seed. Each subject has its own stream, so that one can be disabled without affecting the
 * others.
 */
import type { Random } from '@assent/engine';

export class SimRandom implements Random {
  private state: number;

  constructor(private readonly seed: number) {
    this.state = seed | 0;
  }

  /** Mulberry32 (T. Ettinger, public domain): fast, and 32 bits of state are enough for one run. */
  fraction(): number {
    this.state = (this.state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.state ^ (this.state >>> 15), 1 | this.state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  }

  /** 18 decimal digits are always below 2^63 and need no BigInt. */
  bits63(): string {
    return `${this.int(1, 999_999_999)}${String(this.int(0, 999_999_999)).padStart(9, '0')}`;
  }

  /** A whole number, both ends inclusive. */
  int(min: number, max: number): number {
    return min + Math.floor(this.fraction() * (max - min + 1));
  }

  between(min: number, max: number): number {
    return min + this.fraction() * (max - min);
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.fraction() * list.length)]!;
  }

  /** The stream of a subject, independent of what else is drawn. */
  fork(subject: string): SimRandom {
    let hash = this.seed ^ 0x9e3779b9;
    for (let index = 0; index < subject.length; index += 1) hash = Math.imul(hash ^ subject.charCodeAt(index), 0x01000193);
    return new SimRandom(Math.imul(hash ^ (hash >>> 15), 0x85ebca6b));
  }
}
