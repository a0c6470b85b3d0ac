/** Handlers that fill the pool, and each await a write on another connection. */
import { outsideHandler } from '@assent/context';
import { describeOn, mainServers } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { openOn } from '../../../test/support/data-sources.js';
import { TRANSACTIONAL, useScriptedService } from '../../../test/support/scripted-service.js';

describeOn(mainServers, 'steps that await outsideHandler', (dbms) => {
  const open = openOn(dbms);

  describe.each([{ ...TRANSACTIONAL, ownConnections: false }, { ownConnections: 3 }, { ...TRANSACTIONAL, ownConnections: 3 }])(
    'with %j',
    (options) => {
      const service = useScriptedService(open, options, { source: { poolSize: 3 } });

      it('all commit', async () => {
        const step = () => service.step(({ gid }) => outsideHandler(() => service.notes.save({ name: gid })));
        const outcomes = await Promise.all(Array.from({ length: 12 }, step));
        expect(outcomes).toEqual(Array(12).fill('succeeded'));
        expect(await service.notes.count()).toBe(12);
      });
    },
  );

  describe('on a shared pool with read-only repositories', () => {
    const service = useScriptedService(open, { lockWaitMs: 100, ownConnections: false }, { source: { poolSize: 2 } });

    it('log the cause and the remedy', async () => {
      const other = service.dataSource.createQueryRunner();
      await other.connect();
      const step = service.step(() => outsideHandler(() => service.notes.save({ name: 'audit' })));
      await until('the warning is logged', () => service.logged().includes('the pool has no free connection'));
      await other.release();
      expect(await step).toBe('succeeded');
      expect(service.logged()).toMatch(/theatre.script action: .* Keep ownConnections on/);
    });
  });
});
