/** The requests that send a signal to a saga as code. They identify the saga by its gid or by its business key. */

import { isFinal, type TransactionView } from '@assent/protocol';
import { ApiError } from './errors.js';
import { type BodyOf, branchProperties, idSchema, LEGAL_ID, nameSchema, requestOf, timeoutSchema, waitSchema } from './schemas.js';
import { validator } from './validation.js';

const signalProperties = {
  name: { ...idSchema, description: `Name of the signal: ${LEGAL_ID}.` },
  payload: { type: 'object', description: 'Value that the saga function receives when it waits for the signal. Default: `{}`.' },
  id: {
    ...idSchema,
    description: `Id by which a retried signal is deduplicated: ${LEGAL_ID}. Default: the name, so each of several signals with the same name needs its own id.`,
  },
  wait: waitSchema,
  timeoutMs: timeoutSchema,
} as const;

export const signalSchema = requestOf(['name'], signalProperties);

export const targetedSchema = requestOf(['target', 'name'], {
  target: {
    type: 'object',
    additionalProperties: false,
    required: ['saga', 'key'],
    properties: {
      saga: { ...branchProperties.contract, description: 'Contract of the saga function, such as `order.checkout`.' },
      key: { ...nameSchema, description: 'The `key` with which the saga was started.' },
      createdBy: { ...nameSchema, description: 'Principal that started the saga. Default: the caller. Ignored without access control.' },
    },
    description: 'Selects the saga that receives the signal: the newest one that matches `saga`, `key` and `createdBy`.',
  },
  ...signalProperties,
});

export type SignalBody = BodyOf<typeof signalSchema>;
export type SignalTarget = BodyOf<typeof targetedSchema>['target'];

export const readSignal = validator<SignalBody>(signalSchema);
export const readTargeted = validator<BodyOf<typeof targetedSchema>>(targetedSchema);
export const readTarget = validator<SignalTarget>(targetedSchema.properties.target);

/** Throws `key_ambiguous` if several of the sagas that match a target are unfinished. The sagas of one chain count as one. */
export function requireOneOpen({ saga, key }: SignalTarget, sagas: readonly MatchingSaga[]): void {
  const open = new Set(sagas.filter(({ status }) => !isFinal(status)).map(({ gid, chain }) => chain?.first ?? gid));
  if (open.size > 1) throw new ApiError('key_ambiguous', `Several unfinished sagas ${saga} have the key "${key}".`);
}

export type MatchingSaga = Pick<TransactionView, 'gid' | 'status' | 'chain'>;
