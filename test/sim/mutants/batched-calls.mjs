/** Mutants of batched calls. The simulator has a model of the transport, so those of the real one name a suite. */
const http = 'libs/transport/src/http';
const suite = `${http}/batches.spec.ts`;
const delivery = { file: `${http}/batched-delivery.ts`, suite };
const library = 'libs/participant/src/transports/http/batch.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const batchedCallMutants = [
  {
    name: 'sends the history of a saga to another service in a batch',
    file: 'libs/engine/src/driver/continuations.ts',
    original: ' && invoker.participantOf(step) === invoker.participantOf(code)',
    mutated: '',
  },
  {
    name: 'takes a refused batch for proof that its calls have not run',
    ...delivery,
    original: 'this.#wasRefused ? !this.hasEnded : super.confirmSending()',
    mutated: 'super.confirmSending()',
  },
  {
    name: 'sends a call in a batch without asking the engine',
    ...delivery,
    original: 'this.isDispatched = this.confirmSending();',
    mutated: 'this.isDispatched = !this.hasEnded;',
  },
  {
    name: 'takes the success of a whole batch for that of its calls',
    file: `${http}/batch-exchange.ts`,
    suite,
    original: ' && end.answer.status >= 400',
    mutated: '',
  },
  {
    name: 'sends retries in batches',
    file: `${http}/batch-policy.ts`,
    suite,
    original: ' || isRetry',
    mutated: '',
  },
  {
    name: 'accepts the signed payload of a call as a batch',
    file: 'libs/participant/src/service/endpoint/signature.ts',
    suite: library,
    original: "if (!isBatchId(id)) throw new ProblemError('message_id_invalid');",
    mutated: '',
  },
  {
    name: 'stops a participant in the middle of a batch',
    file: 'libs/participant/src/bindings/standalone/participant.ts',
    suite: library,
    original: 'await rest?.ended;',
    mutated: '',
  },
];
