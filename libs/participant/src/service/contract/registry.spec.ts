import { contractsOf } from '../../bindings/nest/contracts.js';
import { Action, SagaStep } from '../../bindings/nest/decorators.js';
import { ContractRegistry } from './registry.js';

@SagaStep('shop.reconcile', { compensate: 'none' })
class ReconcileBoxes {
  @Action() count() {}
}

it('a service may have a contract of the name by which the coordinator compares it', () => {
  const registry = new ContractRegistry('shop');
  registry.add(...contractsOf(ReconcileBoxes, new ReconcileBoxes()));
  const isReconciliation = (op: string) => registry.isReconciliation({ contract: 'shop.reconcile', op });
  expect(['action', 'repeat-action', 'check', 'digest'].map(isReconciliation)).toEqual([false, false, true, true]);
  expect(registry.served.find(({ name }) => name === 'shop.reconcile')?.ops).toEqual(
    expect.arrayContaining(['action', 'check', 'digest', 'invariants', 'list', 'totals']),
  );
  expect(registry.served.map(({ name }) => name)).toEqual(['shop.check', 'shop.reconcile']);
});

it('a contract can be called by the former names of its service, and only by those', () => {
  const registry = new ContractRegistry('store', ['shop']);
  class Take {
    take() {}
  }
  Action()(Take.prototype, 'take', Object.getOwnPropertyDescriptor(Take.prototype, 'take') as PropertyDescriptor);
  SagaStep('store.take', { compensate: 'none' })(Take);
  registry.add(...contractsOf(Take, new Take()));
  const found = ['store.take', 'shop.take', 'shop.check', 'shopping.take', 'shop.give'].map((name) => registry.get(name)?.name);
  expect(found).toEqual(['store.take', 'store.take', 'store.check', undefined, undefined]);
  expect(registry.isReconciliation({ contract: 'shop.reconcile', op: 'digest' })).toBe(true);
  expect(registry.callable).toEqual(
    ['store', 'shop'].flatMap((name) => ['take', 'check', 'reconcile'].map((contract) => `${name}.${contract}`)),
  );
});

it('a contract without a dot belongs to the participant that serves it', () => {
  class Take {
    take() {}
  }
  Action()(Take.prototype, 'take', Object.getOwnPropertyDescriptor(Take.prototype, 'take') as PropertyDescriptor);
  SagaStep('take', { compensate: 'none' })(Take);
  for (const participant of ['eu', 'us']) {
    const registry = new ContractRegistry(participant, ['shop']);
    registry.add(...contractsOf(Take, new Take()));
    expect(registry.all.map(({ name }) => name)).toEqual([`${participant}.take`]);
    expect(registry.get('shop.take')?.name).toBe(`${participant}.take`);
    expect(registry.get('take')).toBeUndefined();
  }
});

it.each([
  [{ idempotent: true }, 'as idempotent, which needs "external: true"'],
  [{ external: true, grouped: true }, 'as both external and grouped'],
  [{ external: true, action: () => [] }, 'its movements need a local transaction'],
  [{ external: 'yes' }, 'external is "yes", but must be true or false'],
])('a step with the options %j fails the start', (options, reason) => {
  @SagaStep('shop.pay', { compensate: 'none', ...(options as object) })
  class Pay extends ReconcileBoxes {}
  const adding = () => new ContractRegistry('shop').add(...contractsOf(Pay, new Pay()));
  expect(adding).toThrow(reason);
});

it.each([`shop.${'p'.repeat(60)}`, 'shop.pay card'])('says what is wrong with the name %s', (name) => {
  @SagaStep(name, { compensate: 'none' })
  class Pay extends ReconcileBoxes {}
  expect(() => new ContractRegistry('shop').add(...contractsOf(Pay, new Pay()))).toThrow('at most 64 letters, digits');
});
