/** The limit of 366 days for a sleep until a date is measured from the virtual time. */
import { AssentClient } from 'assent/client';
import { createParticipant } from 'assent/participant/standalone';
import { captureConsole } from '../../../../test/support/warnings.js';
import { underRules } from '../../test/earlier-rules.js';
import { TestCoordinator } from './test-coordinator.js';

captureConsole('warn', '"day-1300" needs a valid date');

const DAY_MS = 86_400_000;

it.each([1, 2] as const)('sleeps until dates that are years after the real time, under rules %i', async (rules) => {
  const coordinator = new TestCoordinator();
  const flows = createParticipant({ name: 'flows', coordinator });
  flows.saga('renew', async (_payload, saga) => {
    for (const days of [300, 600, 900, 1_300]) await saga.sleep(new Date(saga.begunAt.getTime() + days * DAY_MS), { id: `day-${days}` });
  });
  await flows.start();
  const client = new AssentClient({ coordinator });
  const { gid } = await underRules(rules, () => client.saga('renew').code('flows.renew', {}).run({ wait: 'suspended' }));
  await coordinator.settle(2_000 * DAY_MS);
  const ended = await client.get(gid);
  await flows.stop();
  expect(ended?.rejection?.message).toBe('"day-1300" needs a valid date that is at most 366 days away');
});
