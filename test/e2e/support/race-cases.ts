/** Races whose result depends on the coordinator: signals that came in time, a step that is abandoned, and the refusal of a strict function. */
import { SagaChangedError } from '@assent/client';
import type { SagaContext } from '@assent/participant';
import { OUTDATED_CODE } from '@assent/protocol';
import { runCommand } from '../../support/coordinator/run-command.js';
import { until } from '../../support/until.js';
import { deployment, type Shop, untilShown } from './saga-service.js';

const DAY_MS = 86_400_000;

/** Declares the tests. The sagas are started at one node, and signalled at the other. */
export function itRaces(shop: () => Shop): void {
  async function started(code: typeof deployment.code, wait?: 'suspended'): Promise<string> {
    deployment.code = code;
    const builder = shop().assent.saga('race').code('shop.deployed', {});
    return (await builder.run(wait && { wait, timeoutMs: 60_000 })).gid;
  }
  const act = (gid: string, action: string) => shop().coordinator.post(`/v1/transactions/${gid}/actions/${action}`, { reason: 'a test' });
  const resultOf = async (gid: string) => (await shop().sender.wait(gid, 'final', 60_000)).result;
  async function signal(gid: string, ...names: readonly string[]): Promise<void> {
    for (const [index, name] of names.entries()) await shop().sender.signal(gid, name, {}, { id: `${name}-${index}` });
  }

  it('collects the items that came before the close, although it was not called in between', async () => {
    const gid = await started(async (saga) => {
      let items = 0;
      const collect = async (scope: SagaContext) => {
        for (; items < 10; items += 1) await scope.signal('item');
      };
      await saga.race({ collect, closed: (scope) => scope.signal('close') }, { signals: 'consume' });
      return { items };
    }, 'suspended');
    await act(gid, 'pause');
    await signal(gid, 'item', 'item', 'item', 'close', 'item');
    await act(gid, 'resume');
    expect(await resultOf(gid)).toEqual({ items: 3 });
  });

  it('is cancelled by a signal whose arm was deployed while it slept', async () => {
    const due = (scope: SagaContext) => scope.sleep(30 * DAY_MS);
    const gid = await started((saga) => saga.race({ due }), 'suspended');
    deployment.code = (saga) => saga.race({ due, cancelled: (scope) => scope.signal('cancel') });
    await signal(gid, 'cancel');
    await act(gid, 'wake');
    expect(await resultOf(gid)).toMatchObject({ key: 'cancelled' });
  });

  it('abandons a step that keeps failing', async () => {
    let calls = 0;
    const ask = () => {
      calls += 1;
      throw new Error('the model responds with 503');
    };
    const gid = await started((saga) =>
      saga.race(
        { agent: (scope) => scope.run('ask', ask, { undo: 'none' }), stopped: (scope) => scope.signal('stop') },
        { unfinished: 'abandon' },
      ),
    );
    await until('the step has failed', () => calls > 0);
    await signal(gid, 'stop');
    expect(await resultOf(gid)).toMatchObject({ key: 'stopped', unfinished: [expect.stringContaining('ask')] });
  });

  it('shows a strict refusal under its own cause, and goes on after a deployment', async () => {
    const gid = await started(() => Promise.reject(new SagaChangedError(`${OUTDATED_CODE} strict: set "signals"`)));
    await untilShown(shop(), gid, /strict_refusal/);
    const shown = (await runCommand({ ASSENT_URL: shop().coordinator.url }, 'show', gid)).lines.join('\n');
    expect(shown).toContain('strict_refusal: strict: set "signals"');
    expect(shown).not.toMatch(/outdated|saga_changed/);
    deployment.code = async () => ({ isRepaired: true });
    expect(await resultOf(gid)).toEqual({ isRepaired: true });
  });
}
