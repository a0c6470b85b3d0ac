/** The test that the guide prints passes with the guide's branch, and fails with the mistakes that it claims to find. */
import type { ModuleMetadata } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import * as testing from 'assent/testing';
import { evaluate, sample } from '../recipes/samples.js';
import { captureWarnings } from '../support/warnings.js';
import { Stripe } from './imitation.js';
import { classesOfGuide, GUIDE, moduleWith } from './samples.js';

captureWarnings('These handlers never ran in the scenario', 'These runs end with an order that waits for an operator');

/** Each injected failure of a handler would log an error. */
const QuietTest = {
  createTestingModule: (module: ModuleMetadata) => Test.createTestingModule(module).setLogger({ log() {}, error() {}, warn() {} }),
};

function runPrintedTest(card: string, change?: (code: string) => string): Promise<void> {
  const { CardPayment } = classesOfGuide(change);
  let test: (card: string) => Promise<void> = () => Promise.reject(new Error('The guide declares no test'));
  const it = { each: () => (_title: string, body: typeof test) => (test = body) };
  const names = { ...testing, it, expect, Test: QuietTest, Stripe, CardPayment, AppModule: moduleWith({}, [CardPayment]) };
  evaluate(sample(GUIDE, 'const fakeStripe') + sample(GUIDE, 'underEveryFault'), 'undefined', names);
  return test(card);
}

it.each(['pm_good', 'pm_declined'])('passes with %s', async (card) => {
  await expect(runPrintedTest(card)).resolves.toBeUndefined();
});

it.each([
  ['the try sends no idempotency key', "'manual' }, { idempotencyKey })", "'manual' })"],
  ['the cancel sends none', 'cancel(forwardResult.id, {}, { idempotencyKey })', 'cancel(forwardResult.id)'],
  ['a timeout is taken for a decline', 'if (!isDecline(error)) throw error;', ''],
])('fails if %s', async (_title, right, wrong) => {
  const failed = runPrintedTest('pm_good', (code) => code.replace(right, wrong));
  await expect(failed).rejects.toThrow('coordinator.inject');
});
