/** Formats durations and times for the timeline. */
import type { EpochMs } from '../model/definition.js';

const DAY_MS = 86_400_000;

/** Formats a duration with a suitable unit, such as `800 ms`, `72 s`, `5 min`, `3 h` or `2 d`. */
export function durationInWords(ms: number): string {
  const whole = Math.max(0, Math.round(ms));
  if (whole < 1_000) return `${whole} ms`;
  const units: readonly (readonly [number, number, string])[] = [
    [1_000, 120_000, 's'],
    [60_000, 7_200_000, 'min'],
    [3_600_000, 172_800_000, 'h'],
  ];
  for (const [unit, below, name] of units) if (whole < below) return `${Math.round(whole / unit)} ${name}`;
  return `${Math.round(whole / DAY_MS)} d`;
}

/** The time of day in UTC, with the date if it differs from the date of `besideMs`. */
export function timeInWords(atMs: EpochMs, besideMs: EpochMs): string {
  const [date, time] = new Date(atMs).toISOString().slice(0, -'.000Z'.length).split('T') as [string, string];
  return Math.floor(atMs / DAY_MS) === Math.floor(besideMs / DAY_MS) ? time : `${date} ${time}`;
}
