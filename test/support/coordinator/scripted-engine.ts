/** An engine with scripted responses, for tests of the routes. */
import type { BeginRequest, Engine } from '@assent/engine';
import { shippedPolicies, type TransactionView } from '@assent/protocol';

const never = new Promise<never>(() => undefined);

/** All methods fail, except those in `answers`. */
export function scriptedEngine(answers: Partial<Engine>): Engine {
  const unexpected = (method: string) => () => Promise.reject(new Error(`The test scripted no ${method}`));
  const engine: Partial<Engine> = {
    replaced: never,
    start: unexpected('start'),
    drain: unexpected('drain'),
    state: () => ({ ready: true, incarnation: '1', inMemory: 0, callsInAir: 0, queueRows: 0, waiters: 0, refused: 0 }),
    latestPolicy: async (name) => shippedPolicies.find((policy) => policy.name === name) ?? null,
    participants: () => ({ nowMs: Date.now(), states: [] }),
    controlParticipant: unexpected('controlParticipant'),
    ...{ runAction: unexpected('runAction'), previewAction: unexpected('previewAction'), choices: unexpected('choices') },
    ...{ seal: unexpected('seal'), auditRefusal: unexpected('auditRefusal'), refreshPolicies: unexpected('refreshPolicies') },
    readAllPayloads: unexpected('readAllPayloads'),
    readPayload: unexpected('readPayload'),
    begin: unexpected('begin'),
    creatorOf: async () => null,
    repeatOf: async () => null,
    register: unexpected('register'),
    submit: unexpected('submit'),
    abort: unexpected('abort'),
    signal: unexpected('signal'),
    get: unexpected('get'),
    summarize: async () => [],
    wait: unexpected('wait'),
    ...answers,
  };
  return engine as Engine;
}

/** The view of a new transaction. */
export function viewOf(request: BeginRequest, changes: Partial<TransactionView> = {}): TransactionView {
  return {
    gid: request.gid,
    name: request.name,
    key: request.businessKey,
    pattern: request.definition.pattern,
    driver: request.definition.driver,
    policy: request.definition.policy,
    status: 'active',
    version: 1,
    mixed: false,
    paused: false,
    createdAtMs: Date.UTC(2026, 10, 22, 8),
    deadlineAtMs: Date.UTC(2026, 10, 22, 8, 0, 30),
    finishedAtMs: null,
    decision: null,
    branches: request.definition.branches.map((branch) => ({
      id: branch.id,
      ...branch.endpoint,
      after: branch.after,
      pivot: branch.pivot,
      run: branch.run,
      forward: { op: 'action', outcome: 'in_flight', attempts: 1 },
      end: null,
      attention: 'none',
    })),
    ...changes,
  };
}
