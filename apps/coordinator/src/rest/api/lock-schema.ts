/** The field `lock` of a transaction in a response. */
import { count, partialObject } from './schemas.js';

const name = { type: 'string' } as const;
const state = {
  type: 'string',
  enum: ['waiting', 'held', 'released', 'missed'],
  description: '`missed`: aborted before it got the lock.',
} as const;
const description = 'Only for a transaction that was started with `lock`.';

export const listedLockSchema = { type: 'object', description, properties: { name, state } } as const;

export const lockSchema = {
  ...partialObject(['waitedMs', 'holder', 'waiting', 'waiters'], {
    name,
    state,
    waitedMs: { ...count, description: 'How long the transaction has waited, once the wait is over.' },
    holder: {
      anyOf: [{ type: 'string' }, { type: 'null' }],
      description: 'Gid of the holder, while this transaction is unfinished. `null` if the lock is free because all waiters are paused.',
    },
    waiting: { ...count, description: 'Number of waiters. Only when one unfinished transaction is read.' },
    waiters: { type: 'array', items: { type: 'string' }, description: 'Gids of the first 100 waiters, in order.' },
  }),
  description,
} as const;
