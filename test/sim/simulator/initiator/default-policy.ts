/** Creates the begins of a run in which no saga names a policy. Most functions declare the one that their start would have named. */
import type { BeginRequest } from '@assent/engine';
import { DEFAULT_SAGA_POLICY } from '@assent/protocol';
import type { DeclaringPlan } from '../participant/checkout.js';
import { RequestMaker, requestOf } from './requests.js';

/** The share of functions that declare limits. */
const DECLARING = 0.7;
/** The shortest declared deadline has often passed when the function first responds. */
const DEADLINES_MS = [undefined, undefined, 100, 4_000] as const;

export class DefaultPolicyMaker extends RequestMaker {
  override saga(gid: string): BeginRequest {
    return this.withoutPolicy(super.saga(gid));
  }

  override codeSaga(gid: string): BeginRequest {
    return this.withoutPolicy(super.codeSaga(gid));
  }

  override workflow(...plan: Parameters<RequestMaker['workflow']>): BeginRequest {
    return this.withoutPolicy(super.workflow(...plan));
  }

  private withoutPolicy({ gid, definition }: BeginRequest): BeginRequest {
    const { code, policy } = definition;
    const unnamed = { ...definition, policy: { name: DEFAULT_SAGA_POLICY, version: 1 }, isPolicyUnnamed: true } as const;
    if (code === undefined || !this.random.chance(DECLARING)) return requestOf(gid, unnamed);
    const declaration: DeclaringPlan = { limits: { policy: policy.name, deadlineMs: this.random.pick(DEADLINES_MS) } };
    const payload = JSON.stringify({ ...(JSON.parse(code.payload) as object), ...declaration });
    return requestOf(gid, { ...unnamed, code: { ...code, payload } });
  }
}
