/** Each saga handles one command or one month, and then hands the new state to its successor. */
import { Injectable } from '@nestjs/common';
import { Saga, type SagaContext, StepRefusedError } from 'assent/participant/nest';
import { Payments } from './payments.js';
import { apply, type Billing, dueAt, invoiceOf, Subscription } from './subscription.js';

@Injectable()
export class SubscriptionSaga {
  constructor(private readonly payments: Payments) {}

  // A bug in this function must not end a subscription.
  @Saga('billing.subscription', { payload: Subscription, mistakes: 'park' })
  async run(state: Subscription, saga: SagaContext<Billing, 'billing.subscription'>) {
    saga.progress(state);
    if (state.status === 'cancelled') return state;

    const event = await saga.race({
      command: (scope) => scope.signal('command'),
      due: (scope) => scope.sleep(dueAt(state)),
    });
    if (event.key === 'command') return saga.continueWith(apply(state, event.value));

    const next = { ...state, month: state.month + 1 };
    if (state.status !== 'active') return saga.continueWith(next);
    try {
      await saga.run('charge', (call) => this.payments.charge(invoiceOf(state), call), { undo: 'none' });
    } catch (error) {
      if (!(error instanceof StepRefusedError)) throw error;
      next.status = 'declined';
    }
    return saga.continueWith(next);
  }
}
