/** Builders of begin requests for tests: `saga('g1', 'a', 'b')` is a saga with the gid `g1` and the steps `a` and `b`. */
import { type BranchDefinition, DEFAULT_SAGA_POLICY, type Definition, type PolicyRef } from '@assent/protocol';
import type { BeginRequest } from '../src/api.js';

const standard: PolicyRef = { name: 'standard', version: 1 };

export function branch(id: string, differing: Partial<BranchDefinition> = {}): BranchDefinition {
  const plain: BranchDefinition = {
    id,
    endpoint: { contract: `${id}.work` },
    payload: '{}',
    after: [],
    compensate: 'default',
    pivot: false,
    run: 'coordinator',
  };
  return { ...plain, ...differing };
}

/** A saga whose steps run one after the other. */
export function saga(gid: string, ...ids: readonly string[]): BeginRequest {
  const branches = ids.map((id, index) => branch(id, { after: index === 0 ? [] : [ids[index - 1]!] }));
  return request(gid, { pattern: 'saga', driver: 'coordinator', policy: standard, stepwise: false, branches });
}

/** A saga whose steps are named by the function `order.checkout`. */
export function codeSaga(gid: string, payload = '{}'): BeginRequest {
  const code = { endpoint: { contract: 'order.checkout' }, payload, notes: [] };
  return request(gid, { pattern: 'saga', driver: 'coordinator', policy: standard, stepwise: false, code, branches: [] });
}

export function tcc(gid: string, ...ids: readonly string[]): BeginRequest {
  return request(gid, { pattern: 'tcc', driver: 'coordinator', policy: standard, stepwise: false, branches: ids.map((id) => branch(id)) });
}

/** A TCC transaction without branches, which its initiator will register. */
export function initiatorTcc(gid: string): BeginRequest {
  return request(gid, { pattern: 'tcc', driver: 'initiator', policy: standard, stepwise: false, branches: [] });
}

/** A message to the participant `mail` that its initiator, the participant `shop`, has not submitted yet. */
export function twoPhaseMessage(gid: string): BeginRequest {
  const driven = { pattern: 'message', driver: 'initiator', policy: standard, stepwise: false } as const;
  return request(gid, { ...driven, branches: [branch('mail')], checkBack: { contract: 'shop.sold' } });
}

/** The same request with another policy. */
export function under(policyName: string, original: BeginRequest): BeginRequest {
  return { ...original, definition: { ...original.definition, policy: { name: policyName, version: 1 } } };
}

/** The same saga, as the API starts it if the request names no policy. */
export function withoutPolicy(original: BeginRequest): BeginRequest {
  const { definition } = under(DEFAULT_SAGA_POLICY, original);
  return { ...original, definition: { ...definition, isPolicyUnnamed: true } };
}

export function withDeadline(deadlineMs: number, original: BeginRequest): BeginRequest {
  return { ...original, definition: { ...original.definition, deadlineMs } };
}

/** The same request, with this text as the payload of every branch. */
export function withPayload(text: string, original: BeginRequest): BeginRequest {
  const branches = original.definition.branches.map((one) => ({ ...one, payload: JSON.stringify(text) }));
  return { ...original, definition: { ...original.definition, branches } };
}

function request(gid: string, definition: Definition): BeginRequest {
  const text = JSON.stringify(definition);
  return { gid, name: 'checkout', businessKey: null, createdBy: 'local', contentHash: hashOf(text), definition };
}

/** Stands for the SHA-256 of the request: equal texts have equal hashes. */
function hashOf(text: string): string {
  let hash = 0;
  for (let index = 0; index < text.length; index += 1) hash = (Math.imul(hash, 31) + text.charCodeAt(index)) >>> 0;
  return hash.toString(16).padStart(64, '0');
}
