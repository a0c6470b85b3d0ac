/** Runs a program on Assent: on the state machine alone, which is fast, or on the whole engine with crashes and lost responses. */
import { AssentClient } from '@assent/client';
import type { LocalResponse } from '@assent/embedded';
import {
  CONTINUATION_STATUS,
  invitationFor,
  isAsInvited,
  MAX_BRANCHES,
  memberText,
  type Outcome,
  type Refusal,
  shippedPolicies,
  type Transaction,
} from '@assent/protocol';
import { TestCoordinator } from '../../../libs/testing/src/kit/index.js';
import { contractOf } from '../../../libs/testing/src/play/played-services.js';
import type { Generator } from './programs.js';
import type { Ending } from './reference.js';
import { type Shop, TICK_MS } from './shop.js';
import { VirtualCoordinator } from './virtual-coordinator.js';

const GID = 'generated';
const LONG_MS = 2_000 * TICK_MS;
const limits = { pollIntervalMs: LONG_MS, maxPendingMs: LONG_MS, forwardAttempts: 5, endAttempts: 5, forwardTimeoutMs: 1_000 };
const policy = { ...shippedPolicies.findLast(({ name }) => name === 'patient')!, ...limits };

export async function onStateMachine(shop: Shop): Promise<Ending> {
  const continuations = new Map<string, (now: Transaction) => string | undefined>();
  const coordinator: VirtualCoordinator = new VirtualCoordinator(0, async (tx, call) => {
    if (call.child !== undefined) return 'child';
    const { gid } = tx;
    const invitation = invitationFor(tx, call);
    const response = await shop.answer({ ...call, gid, contract: contractOf(call), text: call.payload }, coordinator.nowMs, invitation);
    const named = call.op === 'next' ? continuations.get(gid)?.(tx) : undefined;
    continuations.delete(gid);
    if (response.status === CONTINUATION_STATUS)
      continuations.set(gid, (now) =>
        isAsInvited(invitation!, tx, now) && now.journal!.seen === tx.journal!.seen ? memberText(response.body, 'next') : undefined,
      );
    if (named !== undefined) shop.compare(named, response);
    return { outcome: named === undefined ? outcomeOf(response) : { kind: 'pending', named }, afterMs: 0 };
  });
  const code = {
    endpoint: { contract: 'shop.saga' },
    payload: '{"results":[]}',
    notes: [],
    journal: true,
    maxEntries: MAX_BRANCHES,
  } as const;
  coordinator.begin(
    { gid: GID, name: GID, businessKey: null, createdBy: 'shop' },
    { pattern: 'saga', driver: 'coordinator', stepwise: false, policy: { name: policy.name, version: policy.version }, code, branches: [] },
    policy,
  );
  for (const [n, { name, at }] of shop.program.signals.entries())
    coordinator.schedule(GID, { kind: 'signalled', signal: { id: `s${n}`, name, payload: `{"n":${n}}`, by: 'shop' }, atMs: at * TICK_MS });
  const { status, decision, next, branches } = await coordinator.run(GID);
  const result = next?.state.kind === 'succeeded' ? (JSON.parse(next.state.result ?? 'null') as unknown) : undefined;
  const isParked = [next, ...branches.flatMap(({ forward, end }) => [forward, end])].some((op) => op?.state.kind === 'parked');
  return endingOf(shop, { status, result, isParked, code: decision?.reason?.code });
}

/** `times` lists the ticks at which something should happen. At each, the steps whose time has passed ask for a poll. */
export async function onEngine(shop: Shop, times: ReadonlySet<number>, random: Generator): Promise<Ending> {
  const coordinator = new TestCoordinator({}, { policies: { patient: limits }, handlerTimeoutMs: 60_000 });
  const assent = new AssentClient({ coordinator });
  const startMs = coordinator.now.getTime();
  const elapsedMs = () => coordinator.now.getTime() - startMs;
  const contracts = ['shop.saga', 'shop.work', 'shop.child'];
  await coordinator.start({
    names: ['shop'],
    contracts,
    answer: async (call) => ({ ...(await shop.answer(call, elapsedMs())), headers: {} }),
  });
  for (const kind of ['crash', 'crash', 'response_lost'] as const)
    coordinator.inject({ kind, contract: contracts[random.below(2)]!, skip: random.below(6) });
  // The start names no policy, so the saga gets the edited `patient`.
  await assent.saga(GID, { gid: GID }).code('shop.saga', { results: [] }).run();
  const { signals } = shop.program;
  for (const tick of [...new Set([0, ...times, ...signals.map(({ at }) => at)])].sort((a, b) => a - b)) {
    await coordinator.advance(Math.max(0, tick * TICK_MS + 2_000 - elapsedMs()));
    for (const [n, { name, at }] of signals.entries())
      if (at === tick) await assent.signal(GID, name, { n }, { id: `s${n}` }).catch(ignoreRefusal);
    for (const { by } of [...shop.started.values()].filter(({ at, work }) => at + work.ticks === tick)) {
      const [gid, branch] = by.split('/');
      const poll = () =>
        coordinator.send({ method: 'POST', path: '/v1/polls', headers: {}, body: JSON.stringify({ gid, branch }), timeoutMs: 60_000 });
      // A poll is not durable, so it is repeated after each of the two crashes.
      for (let tries = 0; tries < 3; tries += 1) {
        await poll().catch(() => undefined);
        await coordinator.advance(60_000);
      }
    }
    await coordinator.advance(120_000);
  }
  const problem = await coordinator.settle(20 * LONG_MS).then(() => '', String);
  if (problem.includes('The engine has reported')) shop.errors.push(new Error(problem));
  const { status, result, rejection } = await assent.wait(GID, 'final', 1);
  await coordinator.stop();
  return endingOf(shop, { status, result, isParked: problem.includes('parked'), code: rejection?.code });
}

function ignoreRefusal(error: Error & { readonly code?: string }): void {
  if (error.code !== 'signal_refused') throw error;
}

function endingOf(shop: Shop, end: { status: string; result: unknown; isParked: boolean; code: string | undefined }): Ending {
  const observed = { at: shop.lastCallAt, effects: shop.effects };
  if (end.status === 'committed') return { status: 'committed', ...observed, result: end.result };
  return { status: end.status === 'aborted' ? `aborted ${end.code}` : end.isParked ? 'parked' : 'hung', ...observed };
}

function outcomeOf({ status, headers, body }: LocalResponse): Outcome {
  if (status === CONTINUATION_STATUS) return { kind: 'succeeded', result: memberText(body, 'result') };
  if (status === 202)
    return { kind: 'pending', ...(body === '' ? { retryAfterMs: Number(headers['retry-after']) * 1_000 } : { named: body }) };
  if (status < 300) return { kind: 'succeeded', ...(body !== '' && { result: body }) };
  const { code, message } = JSON.parse(body) as Refusal;
  return status === 409 ? { kind: 'rejected', refusal: { code, message } } : { kind: 'unknown', code, message };
}
