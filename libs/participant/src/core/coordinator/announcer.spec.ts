import { Latch } from '../../../test/support/latch.js';
import { KEY } from '../../../test/support/running-service.js';
import { Announcer } from './announcer.js';
import { CoordinatorLink } from './link.js';

describe('an instance that stops', () => {
  let events: string[];
  let answers: Latch;
  let announcer: Announcer;

  beforeEach(() => {
    events = [];
    answers = new Latch();
    const overNats: ConstructorParameters<typeof CoordinatorLink>[0]['overNats'] = async ({ text }) => {
      const { state } = JSON.parse(text) as { state: string };
      events.push(`${state} sent`);
      await answers.opened;
      events.push(`${state} answered`);
      return { status: 200, body: { heartbeatMs: 60_000, contracts: [] } };
    };
    announcer = new Announcer({
      participant: 'theatre',
      contracts: [],
      options: { endpoints: ['nats:'] },
      coordinator: new CoordinatorLink({ coordinator: undefined, signingKey: KEY, overNats }),
      log: { log: () => undefined, warn: () => undefined },
    });
  });

  it('signs off after its running announcement has been answered', async () => {
    announcer.start();
    const stopped = announcer.stop();
    answers.open();
    await stopped;
    expect(events).toEqual(['up sent', 'up answered', 'leaving sent', 'leaving answered']);
  });

  it('does not announce itself any more, even if its start ends later', async () => {
    answers.open();
    await announcer.stop();
    announcer.start();
    expect(events).toEqual(['leaving sent', 'leaving answered']);
  });
});
