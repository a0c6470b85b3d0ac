/** The examples and the shop show the recommended setup. Their own suites check that they log no warning. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const PARTICIPANT = /(?:createParticipant|ParticipantModule\.forRoot(?:Async)?)\((.*?\})\)/gs;
const FOLDERS = ['examples', 'apps/order/src', 'apps/inventory/src', 'apps/payment/src', 'apps/shipping/src', 'apps/demo/src'];

it('every participant of the examples and the shop has the defaults, and stays strict', () => {
  const files = execFileSync('git', ['ls-files', ...FOLDERS], { encoding: 'utf8' }).split('\n');
  const participants = files
    .filter((file) => /(?<!\.spec)\.(ts|mjs)$/.test(file))
    .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(PARTICIPANT)].map(([, options]) => ({ file, options })));
  expect(participants.length).toBeGreaterThanOrEqual(14);
  expect(participants.filter(({ options }) => !options!.includes("defaults: '0.9'") || options!.includes('strict: false'))).toEqual([]);
});
