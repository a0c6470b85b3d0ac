/** In production mode, a participant may be on loopback only if the operator has listed that address. */
import { announce, announcementOf } from './support/announcer.js';
import { startCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

it('calls a listed participant on loopback, and refuses the same address in an announcement or a branch', async () => {
  const [folder, participant] = [testFolder(), await ScriptedParticipant.start()];
  const coordinator = await startCoordinator(folder, {
    ASSENT_MODE: 'production',
    ASSENT_PARTICIPANTS: `shop=${participant.url},inventory=registry:`,
    ASSENT_REGISTRY_HOSTS: '127.0.0.0/8',
  });
  const begin = (branch: object) => coordinator.post('/v1/transactions', { pattern: 'saga', branches: [branch], wait: 'final' });
  try {
    participant.key = coordinator.key('shop');
    expect((await begin({ id: 'one', contract: 'shop.sell' })).body.status).toBe('committed');
    const announced = await announce(coordinator.url, coordinator.key('inventory'), announcementOf({ endpoints: [participant.url] }));
    expect([announced.status, announced.body.code]).toEqual([422, 'endpoint_not_allowed']);
    const byUrl = await begin({ id: 'one', urls: { action: `${participant.url}/a`, compensate: `${participant.url}/c` } });
    expect([byUrl.status, participant.calls.length]).toEqual([422, 1]);
  } finally {
    await coordinator.stop();
    await participant.stop();
    folder.remove();
  }
});
