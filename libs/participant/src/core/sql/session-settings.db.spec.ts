/** A handler that selects a tenant's schema on PostgreSQL. */
import { describeOn, postgres } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { useScriptedService } from '../../../test/support/scripted-service.js';

describeOn(postgres, 'a change of the search path', (server) => {
  const service = useScriptedService(openOn(server), {});
  const send = (sql: string) => service.transactions.run((manager) => manager.query(sql));

  it.each([
    ['SET search_path = tenant', 'SET LOCAL search_path = tenant'],
    ["SELECT set_config('search_path', 'tenant', false)", "SELECT set_config('search_path', 'tenant', true)"],
  ])('is refused as %j, with a remedy that works', async (lasting, local) => {
    await expect(send(lasting)).rejects.toThrow('Use SET LOCAL or set_config(name, value, true)');
    await expect(send(local)).resolves.toBeDefined();
  });
});
