/** Resolves the handles that a saga function passes to `saga.step` and `saga.child`, and compares each call with the handle's declaration. */
import { type ContractRef, contractNameOf, declarationBehind, errorOf, policyNameOf } from '@assent/context';
import { misuse } from '../api/answer.js';
import type { ChildOptions } from '../api/context.js';
import type { SagaCall } from '../read/history.js';
import type { Warnings } from './warnings.js';

/** Resolves a handle. A saga that started under a former name of its participant has recorded its steps under that name, and keeps it. */
export function nameOf(ref: ContractRef, member: 'contract' | 'child', { contract }: SagaCall): string {
  if (Object(ref) !== ref) return ref as string;
  const [present, former] = [contract?.declared, contract?.called].map((name) => name?.split('.', 1)[0]);
  try {
    const name = contractNameOf(ref, member === 'child' ? 'saga' : 'step', present);
    return present !== undefined && name.startsWith(`${present}.`) ? `${former}${name.slice(present.length)}` : name;
  } catch (error) {
    throw misuse(errorOf(error).message);
  }
}

/** Reviews a new step of a saga that can still abort. */
export function reviewStep(ref: ContractRef, id: string, { pivot }: ChildOptions, warnings: Warnings): void {
  const declared = declarationBehind(ref, 'step');
  if (pivot === true || declared?.isPivot !== true) return;
  const problem = `the step "${id}" is declared as a pivot, so nothing can undo it if the saga aborts later`;
  warnings.doubt(`pivot ${declared.name}`, `${problem}. Call it with { pivot: true }`);
}

/** The coordinator gives a child its parent's policy and no deadline of its own, whatever the child declares. */
export function reviewChild(ref: ContractRef, options: ChildOptions, call: SagaCall, warnings: Warnings): void {
  const { name, defaults: { policy, deadlineMs } = {} } = declarationBehind(ref, 'saga') ?? {};
  if (policy !== undefined && policyNameOf(policy) !== policyNameOf(call.policy ?? 'standard')) {
    const problem = `"${name}" declares the policy "${policyNameOf(policy)}", but a child runs under the policy of its parent`;
    warnings.hint(`policy ${name}`, `${problem}. Declare the same policy on this saga`);
  }
  if (deadlineMs === undefined || options.timeoutMs !== undefined) return;
  const remedy = options.detached === true ? 'Limit its steps and waits with "timeoutMs"' : 'Pass "timeoutMs" to saga.child';
  warnings.hint(`deadline ${name}`, `"${name}" declares "deadlineMs", but a child has no deadline of its own. ${remedy}`);
}
