/** A service whose `catch` block rolls its query runner back, and does not rethrow. */
import { noteFailure } from '@assent/context';
import { openSqlite } from '../../../../test/support/data-sources.js';
import {
  fail,
  Note,
  reject,
  type ScriptedService,
  startScriptedService,
  TRANSACTIONAL,
} from '../../../../test/support/scripted-service.js';

let service: ScriptedService;
afterEach(() => service.close());

async function save(check?: () => Promise<unknown>): Promise<void> {
  const runner = service.dataSource.createQueryRunner();
  await runner.startTransaction();
  try {
    await runner.manager.insert(Note, { name: 'order' });
    await check?.();
    await runner.commitTransaction();
  } catch {
    await runner.rollbackTransaction();
  } finally {
    await runner.release();
  }
}

function loseDatabase(): Promise<never> {
  noteFailure(new Error('The database has failed.'));
  return fail();
}

it.each([
  ['warns of a step that ends with it', () => save(fail), 'succeeded', true],
  ['does not warn of a commit', () => save(), 'succeeded', false],
  ['does not warn of a step that tries again', () => save(fail).then(() => save()), 'succeeded', false],
  ['does not warn of a step that then rejects', () => save(fail).then(reject), 'SOLD_OUT', false],
  ['does not warn of a step that will be retried', () => save(loseDatabase), 'failed', false],
] as const)('%s', async (_name, script, outcome, warns) => {
  service = await startScriptedService(openSqlite(), TRANSACTIONAL);
  expect(await service.step(script)).toBe(outcome);
  expect(service.logged().includes('has rolled back its own transaction')).toBe(warns);
});
