/** The stack frames that a service sends with the error of a handler. */
import { thrownOf } from './thrown.js';

const withStack = (message: string, frames: readonly string[]) =>
  Object.assign(new Error(message), { stack: [`Error: ${message}`, ...frames.map((frame) => `    at ${frame}`)].join('\n') });

it("sends the first six frames, without Node's own and within a limit of length", () => {
  const frames = ['run (node:internal/process:1:1)', ...Array.from({ length: 9 }, () => 'x'.repeat(1_000))];
  expect(thrownOf(withStack('no', frames)).stack).toEqual(Array.from({ length: 6 }, () => `at ${'x'.repeat(297)}`));
});

it('does not mistake lines of the message for frames', () => {
  expect(thrownOf(withStack('no\n    at home', ['charge (a.js:1:2)'])).stack).toEqual(['at charge (a.js:1:2)']);
});

it('sends no frames for an error without a stack', () => {
  expect(thrownOf(Object.assign(new Error('no'), { stack: 7 }))).toEqual({ name: 'Error', message: 'no' });
});
