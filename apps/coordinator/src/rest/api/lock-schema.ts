/** The field `lock` of a transaction in a response. */
import { count, partialObject } from './schemas.js';

export const lockSchema = {
  ...partialObject(['waitedMs', 'holder', 'waiting', 'waiters'], {
    name: { type: 'string' },
    state: { type: 'string', enum: ['waiting', 'held', 'released', 'missed'], description: '`missed`: aborted before it got the lock.' },
    waitedMs: { ...count, description: 'How long the transaction has waited, once the wait is over.' },
    holder: {
      anyOf: [{ type: 'string' }, { type: 'null' }],
      description: 'Gid of the holder, while this transaction is unfinished. `null` if the lock is free because all waiters are paused.',
    },
    waiting: { ...count, description: 'Number of waiters. Only when one unfinished transaction is read.' },
    waiters: { type: 'array', items: { type: 'string' }, description: 'Gids of the first 100 waiters, in order.' },
  }),
  description: 'Only for a transaction that was started with `lock`.',
} as const;
