/** Lets `TestCoordinator` and `playSaga` start sagas like the stored ones that follow the rules 1. */
import type { BranchInvoker } from '@assent/engine';
import { LocalBranchInvoker } from '@assent/transport/local';
import { withoutOfferOfRules } from '../../saga/test/earlier-rules.js';
import { PlayedCalls } from '../src/play/played-calls.js';

/** The sagas that get their first call during `work` follow these rules. */
export async function underRules<Result>(rules: 1 | 2, work: () => Promise<Result>): Promise<Result> {
  const spies = rules === 1 ? [LocalBranchInvoker.prototype, PlayedCalls.prototype].map(withdrawOffer) : [];
  try {
    return await work();
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

function withdrawOffer(invoker: Pick<BranchInvoker, 'invoke'>): jest.SpyInstance {
  const { invoke } = invoker;
  return jest.spyOn(invoker, 'invoke').mockImplementation(function (this: BranchInvoker, call, maySend) {
    return invoke.call(this, call.op === 'next' ? { ...call, payload: withoutOfferOfRules(call.payload) } : call, maySend);
  });
}
