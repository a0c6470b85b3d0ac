/** The parts of the response schema of a transaction that only sagas as code have. `libs/protocol/src/view/code.ts` has their types. */
import { partialObject, text, time } from './schemas.js';

const namedAfter = {
  type: 'integer',
  description:
    'Only for sagas as code: the length of `code.journal` at the time when the saga function requested this item (a step or an entry of ' +
    '`code.notes`). The item ran in parallel with all items that had not finished by then.',
} as const;

const note = {
  title: 'Note',
  ...partialObject(['namedAfter', 'namedAt', 'endedAt', 'until', 'signal', 'signalId', 'step', 'value'], {
    id: text,
    kind: { type: 'string', enum: ['value', 'sleep', 'signal', 'undo'] },
    state: {
      type: 'string',
      enum: ['open', 'ended', 'timed_out', 'dropped'],
      description:
        '`timed_out`: no signal arrived in time. `dropped`: it lost a race, or the function returned, or the saga aborted, while it was open.',
    },
    namedAfter,
    namedAt: time,
    endedAt: time,
    until: { ...time, description: 'When the sleep ends or the wait times out.' },
    signal: { ...text, description: 'Name of the signal that the wait expects.' },
    signalId: { ...text, description: 'Id of the signal that ended the wait.' },
    step: { ...text, description: 'Id of the step that is undone.' },
    value: { description: 'The recorded value. It is omitted if the response would be too large.' },
  }),
} as const;

const signal = {
  title: 'Signal',
  ...partialObject(['payload'], {
    id: text,
    name: text,
    by: { ...text, description: 'Principal that sent the signal.' },
    at: time,
    payload: { description: 'Payload of the signal, only in `code.signals`. It is omitted if the response would be too large.' },
  }),
} as const;

const wait = {
  title: 'Wait',
  ...partialObject(['tcc', 'reason', 'name', 'gid', 'until'], {
    kind: { type: 'string', enum: ['step', 'child', 'sleep', 'signal', 'undo', 'parent', 'held'] },
    tcc: { type: 'boolean', enum: [true], description: 'The step is the try of a TCC branch.' },
    reason: { ...text, description: 'Why the saga function holds back a step of the kind `held`.' },
    id: text,
    name: { ...text, description: 'Name of the signal.' },
    gid: { ...text, description: 'Gid of the child saga or of the parent.' },
    until: { ...time, description: 'When the sleep ends, or the wait or step times out.' },
  }),
} as const;

export const codeRecordProperties = {
  latest: { ...text, description: 'Only for the first saga of a chain: the gid of its newest successor.' },
  rules: { type: 'integer', description: 'The rules by which the saga function is replayed. Absent for rules 1.' },
  version: { type: 'integer', description: 'The highest version of the saga function that has run the saga.' },
  journal: {
    type: 'array',
    items: text,
    description:
      'Ids of the steps and of the entries of `code.notes`, in the order in which they finished. A replay of the saga function follows ' +
      'this order.',
  },
  notes: {
    type: 'array',
    items: note,
    description:
      'Everything other than steps that the saga function has requested, in order: recorded values, sleeps, waits for signals, and calls of `saga.undo`.',
  },
  signals: {
    type: 'array',
    items: signal,
    description: 'All signals that were sent to the saga, in the order of their arrival.',
  },
  parent: {
    ...partialObject([], { gid: text, step: text, held: { type: 'boolean' } }),
    description:
      "Only for a child saga, which runs as a step of another saga. `held` is true if the child's function has returned and the child is waiting for its parent's decision.",
  },
} as const;

export const codeStatusProperties = {
  continuedAs: { ...text, description: 'Gid of the saga that continues this one, whose function has ended with `saga.continueWith`.' },
  chain: {
    ...partialObject([], { first: text, previous: text, number: { type: 'integer' } }),
    description: 'Only for a saga that continues another. The gid `first` stays valid for the whole chain, and its saga has the number 1.',
  },
  duplicate: { type: 'boolean', enum: [true], description: 'Only in the response to a signal: one with this id was already stored.' },
  read: { type: 'boolean', description: 'Only in the response to a signal with `wait: suspended`: the saga function has received it.' },
  progress: { description: 'Only for sagas as code: the value that the saga function last reported with `saga.progress`.' },
  waitsFor: {
    type: 'array',
    items: wait,
    description: 'Only for sagas as code: the steps, sleeps and waits for signals that have not finished.',
  },
  unreadSignals: {
    type: 'array',
    items: signal,
    description: 'Only for sagas as code: the signals that have arrived, but that the saga function has not received yet.',
  },
} as const;

export const codeStepProperties = {
  kind: {
    type: 'string',
    enum: ['inline', 'tcc', 'child', 'successor'],
    description:
      'Only for sagas as code. `inline`: the saga function runs the step itself, as a callback. `tcc`: the step is a TCC branch, which is confirmed or cancelled. `child`: the step is a child saga. `successor`: the step starts the saga `continuedAs`.',
  },
  detached: { type: 'boolean', enum: [true], description: 'The step only starts its child saga, and does not wait for it.' },
  holdsTries: {
    type: 'boolean',
    enum: [true],
    description: 'The child saga has returned with reservations, which are confirmed or cancelled together with this step.',
  },
  childGid: { ...text, description: 'Gid of the child saga.' },
  namedAfter,
  undone: {
    type: 'boolean',
    enum: [true],
    description: 'The step has failed, or the saga function has called `saga.undo` for it, so it is compensated even if the saga commits.',
  },
  failure: {
    ...partialObject([], { code: text, message: text }),
    description:
      'Why the coordinator stopped calling the step: `timed_out`, `attempts_exhausted` or `undone` (the saga function called `saga.undo` ' +
      'for it).',
  },
  namedAt: { ...time, description: 'When the function requested the step.' },
  timeoutAt: { ...time, description: 'When the step times out.' },
} as const;
