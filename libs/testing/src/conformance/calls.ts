/** The conformance checks for duplicate, late, concurrent and rejected calls, which every participant can receive over a real network. */
import { always, type Check, UncheckedError, withoutRollback } from './check.js';
import { changeBetween, isSame, shown } from './observations.js';
import { ConformanceError, inWords } from './reply.js';
import type { TestedBranch, TestedContract } from './tested-contract.js';

export const repeatedCalls: Check = {
  name: 'repeated_calls',
  title: 'a repeated call takes effect once and gets the same answer',
  why: 'The coordinator repeats a call when its answer is lost. Without this rule a customer pays twice.',
  skips: always,
  async run(contract) {
    const { forward, commit, rollback } = contract.ops;
    const start = await contract.observe();
    const kept = contract.branch();
    await callTwice(contract, kept, forward);
    if (commit !== null) await callTwice(contract, kept, commit);
    if (contract.isObserved && isSame(start, await contract.observe())) {
      throw new ConformanceError(
        `The observed value stays ${shown(start)}. Observe what the branch changes, or check whether it has any effect.`,
      );
    }
    if (rollback === null) return;
    const before = await contract.observe();
    const undone = contract.branch();
    await undone.succeed(forward);
    await callTwice(contract, undone, rollback);
    const remedy = commit === null ? ' If the step has nothing to undo, set the option "compensate" to "none".' : '';
    await contract.expectUnchanged(before, `"${rollback}" does not undo exactly what "${forward}" did.${remedy}`);
  },
};

async function callTwice(contract: TestedContract, branch: TestedBranch, op: string): Promise<void> {
  const first = await branch.succeed(op);
  const after = await contract.observe();
  const second = await branch.outcomeOf(op);
  if (!isSame(first, second)) throw new ConformanceError(`"${op}" ${inWords(first)}, but its repeat ${inWords(second)}.`);
  await contract.expectUnchanged(after, `A repeated "${op}" took effect again.`);
}

export const emptyRollback: Check = {
  name: 'empty_rollback',
  title: 'a rollback without a forward call succeeds and changes nothing',
  why: 'The coordinator also rolls back a branch whose forward call never arrived. If that fails, the transaction stays open until an operator ends it.',
  skips: withoutRollback,
  async run(contract) {
    const rollback = String(contract.ops.rollback);
    const before = await contract.observe();
    const branch = contract.branch();
    for (const which of ['first', 'repeated']) {
      const reply = await branch.askUntilClear(rollback);
      if (reply.kind !== 'succeeded') {
        throw new ConformanceError(
          `The ${which} "${rollback}" of a branch without "${contract.ops.forward}" ${inWords(reply)}. Answer it with 200 or 204.`,
        );
      }
    }
    await contract.expectUnchanged(before, `"${rollback}" undid something although "${contract.ops.forward}" had never run.`);
  },
};

export const lateCalls: Check = {
  name: 'late_calls',
  title: 'a call that arrives after the end of its branch is refused',
  why: 'A call can be delayed on the network and overtaken by the rollback. If it takes effect then, nothing will ever undo it.',
  skips: withoutRollback,
  async run(contract) {
    const { forward, commit } = contract.ops;
    const rollback = String(contract.ops.rollback);
    await refusesAfter(contract, [rollback], forward);
    await refusesAfter(contract, [forward, rollback], forward);
    if (commit === null) return;
    await refusesAfter(contract, [forward, rollback], commit);
    await refusesAfter(contract, [forward, commit], rollback);
  },
};

/** Calls the operations in `order`, and then checks that the operation `late` is rejected and has no effect. */
async function refusesAfter(contract: TestedContract, order: readonly string[], late: string): Promise<void> {
  const branch = contract.branch();
  for (const op of order) await branch.succeed(op);
  const before = await contract.observe();
  const story = `"${late}" after ${order.map((op) => `"${op}"`).join(' and ')}`;
  const outcome = await branch.outcomeOf(late);
  await contract.expectUnchanged(before, `${story} took effect.`);
  if (outcome.kind === 'succeeded') throw new ConformanceError(`${story} was accepted. Refuse it with 409.`);
}

/** The number of identical calls to send concurrently. */
const COPIES = 5;

export const concurrentCalls: Check = {
  name: 'concurrent_calls',
  title: 'calls that arrive at the same time take effect once',
  why: 'A call and its repeat can run at the same time on two instances. Reading first and writing later lets both take effect.',
  skips: always,
  async run(contract) {
    const { forward, rollback } = contract.ops;
    for (const ops of contract.ends.length === 0 ? [[forward]] : contract.ends.map((end) => [forward, end])) {
      const once = await changesBy(contract, ops, 1);
      const together = await changesBy(contract, ops, COPIES);
      ops.forEach((op, index) => {
        if (isSame(once[index], together[index])) return;
        throw new ConformanceError(
          `${COPIES} calls of "${op}" at the same time changed the observed value by ${shown(together[index])}, one call by ${shown(once[index])}.`,
        );
      });
    }
    if (rollback !== null) await race(contract, forward, rollback);
  },
};

/** Sends `copies` concurrent calls of each operation in turn, and returns the change that each operation made. */
async function changesBy(contract: TestedContract, ops: readonly string[], copies: number): Promise<unknown[]> {
  const branch = contract.branch();
  const changes: unknown[] = [];
  let before = await contract.observe();
  for (const op of ops) {
    await callTogether(branch, op, copies);
    const after = await contract.observe();
    changes.push(changeBetween(before, after));
    before = after;
  }
  return changes;
}

async function callTogether(branch: TestedBranch, op: string, copies: number): Promise<void> {
  const replies = await Promise.all(Array.from({ length: copies }, () => branch.ask(op)));
  const refused = replies.find(({ kind }) => kind === 'refused');
  if (refused !== undefined) throw new ConformanceError(`One of ${copies} calls of "${op}" at the same time ${inWords(refused)}.`);
  if (replies.some(({ kind }) => kind !== 'succeeded')) await branch.succeed(op);
}

/** Sends the forward call and its rollback concurrently, and checks that no effect remains, whichever arrives first. */
async function race(contract: TestedContract, forward: string, rollback: string): Promise<void> {
  const before = await contract.observe();
  const branch = contract.branch();
  await Promise.all([branch.ask(forward), branch.ask(rollback)]);
  await branch.succeed(rollback);
  await contract.expectUnchanged(before, `"${forward}" and "${rollback}" at the same time left an effect.`);
}

export const keptRefusal: Check = {
  name: 'kept_refusal',
  title: 'a refusal has no effect and is final',
  why: 'After a refusal the coordinator aborts the transaction. If a delayed repeat succeeds then, its effect remains.',
  needs: 'refused',
  skips: always,
  async run(contract) {
    const { forward, rollback } = contract.ops;
    const before = await contract.observe();
    const branch = contract.branch();
    const first = await branch.askUntilClear(forward, contract.refused);
    if (first.kind !== 'refused') {
      const remedy =
        first.kind === 'succeeded'
          ? 'Pass a payload that the service refuses.'
          : 'Refuse with 409 and a JSON body with "code"; with the library, throw BusinessRejection.';
      throw new ConformanceError(`"${forward}" with the payload to refuse ${inWords(first)}. ${remedy}`);
    }
    await contract.expectUnchanged(before, `The refused "${forward}" had an effect.`);
    const second = await branch.outcomeOf(forward, contract.refused);
    if (second.kind === 'succeeded' || second.code !== first.code) {
      throw new ConformanceError(`"${forward}" ${inWords(first)}, but its repeat ${inWords(second)}.`);
    }
    // Retrying with the valid payload simulates a service that could succeed by now, for example because goods have arrived.
    const third = await branch.outcomeOf(forward);
    await contract.expectUnchanged(before, `A repeat of the refused "${forward}" took effect.`);
    if (third.kind === 'succeeded') {
      throw new ConformanceError(
        `"${forward}" ${inWords(first)}, and succeeded when it was repeated after the reason was gone. Store the refusal.`,
      );
    }
    if (rollback === null) return;
    await branch.succeed(rollback);
    await contract.expectUnchanged(before, `"${rollback}" undid something although "${forward}" had been refused.`);
  },
};

export const delivery: Check = {
  name: 'delivery',
  title: 'a saga step after a pivot is delivered once',
  why: 'After a pivot the coordinator calls "deliver" instead of "action". A step that does not complete it blocks a saga that can no longer abort.',
  skips: ({ ops }) => (ops.forward === 'action' ? null : 'only saga steps are delivered'),
  async run(contract) {
    const branch = contract.branch();
    const before = await contract.observe();
    const reply = await branch.askUntilClear('deliver');
    if (await contract.meansUnserved(reply))
      throw new UncheckedError('the service does not serve "deliver", so a saga would hang if this step came after a pivot');
    if (reply.kind !== 'succeeded') throw new ConformanceError(`"deliver" ${inWords(reply)}, but it must succeed.`);
    const delivered = await contract.observe();
    if (contract.isObserved && isSame(before, delivered)) throw new ConformanceError('"deliver" succeeded, but had no effect.');
    await branch.succeed('deliver');
    await contract.expectUnchanged(delivered, 'A repeated "deliver" took effect again.');
  },
};
