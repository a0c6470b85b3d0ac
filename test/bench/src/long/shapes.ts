/** The long sagas that are measured. */
import { createHash } from 'node:crypto';

/** The payload of a long saga. */
export interface Shape {
  readonly steps: number;
  readonly results: 'empty' | '2kb';
}

const MAX_STEPS = 190;
/** These are 2,048 characters in Base64. */
const RESULT_BYTES = 1_536;

export const shapes: readonly Shape[] = [
  { steps: 50, results: 'empty' },
  { steps: 50, results: '2kb' },
  { steps: MAX_STEPS, results: 'empty' },
  { steps: MAX_STEPS, results: '2kb' },
];

/** The histories of the sagas that receive signals. They leave room for the waits. */
export const signalledShapes: readonly Shape[] = [
  { steps: 2, results: 'empty' },
  { steps: 180, results: '2kb' },
];

/** The sagas beside which short ones are measured. */
export const neighbourShapes = shapes.filter(({ steps }) => steps === MAX_STEPS);

/** They differ and look random, so that no store can share or compress them. */
const texts = Array.from({ length: MAX_STEPS }, (_, step) =>
  createHash('shake256', { outputLength: RESULT_BYTES }).update(String(step)).digest('base64'),
);

export function resultOf({ results }: Shape, step: number): string | undefined {
  return results === 'empty' ? undefined : texts[step];
}

/** The part of a figure's name that stands for the shape. */
export function nameOf({ steps, results }: Shape): string {
  return `${steps}_${results}`;
}
