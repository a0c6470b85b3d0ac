/** The step of the version notes that keeps an older node, which ignores `binds`, from aborting a bound saga during an outage. */
import { type Driven, patient, STEP, saga, standard } from '../../test/driven.js';

const HOUR_MS = 3_600_000;

function creditingThroughOutage(): Driven {
  const debited = saga({ binds: true, rules: 2 }, standard).request({ debit: STEP }).call('debit');
  return debited
    .request({ credit: { ...STEP, compensate: 'none' } })
    .send('credit')
    .wait(standard.deadlineMs!);
}

function onOlderNode(driven: Driven): Driven {
  const { definition } = driven.reload().tx;
  const { binds: _ignored, ...code } = definition.code!;
  driven.tx = { ...driven.tx, definition: { ...definition, code } };
  return driven;
}

describe('a bound saga that a node without binding takes over', () => {
  it('is aborted, although its credit may have taken effect', () => {
    const driven = onOlderNode(creditingThroughOutage()).wait(HOUR_MS);

    expect(driven.tx.status).toBe('aborting');
  });

  it('goes on if an operator has first given it the policy patient', () => {
    const changed = creditingThroughOutage().apply({ kind: 'policyChanged', policy: patient });

    const driven = onOlderNode(changed).wait(HOUR_MS);

    expect(driven.tx.status).toBe('active');
  });

  it('then has no deadline for a signal either', () => {
    const changed = creditingThroughOutage().call('credit').apply({ kind: 'policyChanged', policy: patient });

    const driven = changed.request({ paid: { signal: 'paid' } }).wait(HOUR_MS);

    expect(driven.tx.status).toBe('active');
  });
});
