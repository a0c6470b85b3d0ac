/** Failpoints of real processes: parsing, effect, and refusal in production. */
import { type FailpointEffect, failpointsOf, ProcessFailpoints, parseFailpoints } from './index.js';

/** A process that records the effects instead of suffering them. */
function armed(text: string) {
  const harms: FailpointEffect[] = [];
  return { failpoints: new ProcessFailpoints(parseFailpoints(text), (effect) => harms.push(effect)), harms };
}

describe('ASSENT_FAILPOINT', () => {
  it('names a place, an effect, and the pass at which it occurs', () => {
    expect(parseFailpoints('driver.after-persist:crash@3, writer.after-fence:stop,barrier.before-commit:delay:250@2')).toEqual([
      { name: 'driver.after-persist', effect: { kind: 'crash' }, at: 3 },
      { name: 'writer.after-fence', effect: { kind: 'stop' }, at: 1 },
      { name: 'barrier.before-commit', effect: { kind: 'delay', delayMs: 250 }, at: 2 },
    ]);
  });

  it.each([
    'driver.after-lunch:crash',
    'driver.after-persist',
    'driver.after-persist:explode',
    'driver.after-persist:crash@0',
    'driver.after-persist:crash:5',
    'driver.after-persist:delay',
    'driver.after-persist:delay:60001',
    'constructor:crash',
    '',
  ])('is rejected with a message for %j', (text) => {
    expect(() => parseFailpoints(text)).toThrow(/^"[^\n]*$/);
  });

  it('is rejected in production, and has no effect if it is empty', () => {
    expect(() => failpointsOf('driver.after-persist:crash', 'production')).toThrow('ASSENT_MODE=development');
    expect(failpointsOf(undefined, 'production').isArmed('driver.after-persist')).toBe(false);
    expect(failpointsOf('driver.after-persist:crash', 'development').isArmed('driver.after-persist')).toBe(true);
  });
});

describe('a failpoint', () => {
  it('affects the process once, at the specified pass', () => {
    const { failpoints, harms } = armed('driver.after-call:stop@2');
    failpoints.hit('driver.after-call');
    failpoints.hit('driver.before-call');
    expect(harms).toEqual([]);
    expect(failpoints.isArmed('driver.after-call')).toBe(true);
    failpoints.hit('driver.after-call');
    failpoints.hit('driver.after-call');
    expect(harms).toEqual([{ kind: 'stop' }]);
    expect(failpoints.isArmed('driver.after-call')).toBe(false);
  });

  it('can contain several failpoints', () => {
    const { failpoints, harms } = armed('driver.after-call:delay:5@1,driver.after-call:crash@2');
    failpoints.hit('driver.after-call');
    failpoints.hit('driver.after-call');
    expect(harms).toEqual([{ kind: 'delay', delayMs: 5 }, { kind: 'crash' }]);
  });

  it('blocks the whole process for the specified time', () => {
    const startedAt = performance.now();
    failpointsOf('driver.after-call:delay:50', 'development').hit('driver.after-call');
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(49);
  });
});
