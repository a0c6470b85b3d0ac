/** An approval covers what its requester saw, even if the saga has moved on by the time that it is given. */
import type { ActionSpec } from '@assent/engine';
import { successorGidOf } from '@assent/protocol';
import { Family } from '../../../../../libs/engine/test/family.js';
import { byHand } from '../../../../../libs/engine/test/sagas.js';
import { addressedTo, effectHash, requireSameEffect } from './safeguards.js';

const NAP = { nap: { sleepMs: 86_400_000 } };
const REQUEST = { gid: 'g', reason: 'asked', version: null, parameters: {} };
const previewOf = ({ world, engine }: Family, spec: ActionSpec, gid = 'g') => world.clock.settled(engine.previewAction(gid, byHand(spec)));

it("lets an approval pause a saga's successor, but not end its sleep", async () => {
  const family = await Family.settled({ groups: [NAP], continueWith: { groups: [NAP] } });
  const wake = { kind: 'wake', sleep: null } as const;
  const approvedWake = { ...REQUEST, action: 'wake', seen: effectHash(await previewOf(family, wake)) };
  const approvedPause = { ...REQUEST, action: 'pause', seen: effectHash(await previewOf(family, { kind: 'pause' })) };
  expect(addressedTo('g', approvedWake)).toEqual(approvedWake);
  await family.act(wake);
  await family.settle();
  const next = successorGidOf('g');
  const waking = await previewOf(family, wake, next);
  expect(() => requireSameEffect(addressedTo(next, approvedWake), waking)).toThrow(/has changed/);
  const pausing = await previewOf(family, { kind: 'pause' }, next);
  expect(() => requireSameEffect(addressedTo(next, approvedPause), pausing)).not.toThrow();
});

it('refuses an approved rerun only for a doubt that its requester has not seen', async () => {
  const family = await Family.settled({ groups: [NAP] });
  await family.act({ kind: 'signal', name: 'paid', id: 'paid', payload: '{}' });
  await family.act({ kind: 'abort', code: 'stop', message: '' });
  await family.settle();
  const preview = await previewOf(family, { kind: 'rerun' });
  const ofOlderVersion = { ...REQUEST, action: 'rerun', seen: effectHash(preview) };
  expect(() => requireSameEffect({ ...ofOlderVersion, seenDoubts: [] }, preview)).toThrow(/has changed/);
  expect(() => requireSameEffect({ ...ofOlderVersion, seenDoubts: ['signal:paid', 'lock'] }, preview)).not.toThrow();
  expect(() => requireSameEffect(ofOlderVersion, preview)).not.toThrow();
});
