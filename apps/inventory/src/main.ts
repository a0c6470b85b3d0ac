/** Entry point of the inventory service. */
import { boot, rpcOptionsOf, serve, serverTransport, setUpProcess, sharedOptions } from '@assent/service';
import { readInventoryConfiguration, unknownVariablesIn } from './configuration.js';
import { INVENTORY } from './contracts/index.js';
import { inventoryWith } from './inventory.module.js';

void boot('inventory', async () => {
  const env = readInventoryConfiguration(process.env);
  const setup = setUpProcess(env.INVENTORY_NAME, env, unknownVariablesIn(process.env).unrelated);
  // A further inventory must not take the messages that are meant for the default one.
  const rpc = env.INVENTORY_NAME === INVENTORY ? rpcOptionsOf(env, setup.logger) : undefined;
  const coordinator = { urls: [env.INVENTORY_COORDINATOR_URL], key: env.INVENTORY_COORDINATOR_KEY };
  const module = inventoryWith({
    ...(await sharedOptions(env.INVENTORY_NAME, env, env.INVENTORY_KEY)),
    name: env.INVENTORY_NAME,
    databaseUrl: env.INVENTORY_DATABASE_URL,
    operatorKey: env.INVENTORY_OPERATOR_KEY,
    nats: env.ASSENT_NATS_URL,
    rpc: rpc && { ...rpc, coordinator },
  });
  return serve(module, {
    ...setup,
    host: env.INVENTORY_HTTP_HOST,
    port: env.INVENTORY_HTTP_PORT,
    microservice: rpc && serverTransport('inventory', rpc),
  });
});
