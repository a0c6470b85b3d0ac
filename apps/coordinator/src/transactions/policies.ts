/** Finds the retry policy that a request names, for a new transaction or an operator action. */
import type { Policy, PolicyRef } from '@assent/protocol';
import { type BeginBody, DEFAULT_POLICIES } from '@assent/transport/api';
import { Injectable } from '@nestjs/common';
import { ApiError } from '../rest/errors.js';
import { EngineHandle, StoreHandle } from '../rest/handles.js';

@Injectable()
export class Policies {
  constructor(
    private readonly store: StoreHandle,
    private readonly engine: EngineHandle,
  ) {}

  /** Returns the policy of a new transaction. A retirement does not apply to a default, because a start without a policy must work. */
  ofStart({ policy, pattern }: Pick<BeginBody, 'policy' | 'pattern'>): Promise<Policy> {
    return policy === undefined ? this.existing(DEFAULT_POLICIES[pattern], '/policy') : this.usable(policy);
  }

  /**
   * Returns the requested policy. A name without a version selects the latest version. Throws `ApiError` `unknown_policy`, or
   * `policy_retired`, which applies to all versions of a policy.
   */
  async usable(requested: string | PolicyRef, pointer = '/policy'): Promise<Policy> {
    const policy = await this.existing(requested, pointer);
    if (policy.isRetired === true) throw new ApiError('policy_retired', `Policy "${policy.name}" is retired.`, { pointer });
    return policy;
  }

  private async existing(requested: string | PolicyRef, pointer: string): Promise<Policy> {
    const [name, version] = typeof requested === 'string' ? [requested, null] : [requested.name, requested.version];
    const policy = await this.find(name, version);
    if (policy !== null) return policy;
    throw new ApiError('unknown_policy', `There is no policy "${name}"${version === null ? '' : ` version ${version}`}.`, { pointer });
  }

  private async find(name: string, version: number | null): Promise<Policy | null> {
    const latest = await this.engine.get().latestPolicy(name);
    if (latest === null || version === null || latest.version === version) return latest;
    const all = await this.store.get().store.readPolicies();
    return all.find((policy) => policy.name === name && policy.version === version) ?? null;
  }
}
