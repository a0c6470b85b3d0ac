/** The environment variables of the inventory service, which manages the stock of the example shop (apps/demo/README.md). */
import { unknownToService } from '@assent/runtime/environment';
import {
  bindAddress,
  coordinatorKey,
  coordinatorUrl,
  databaseUrl,
  natsUrl,
  operatorKey,
  port,
  readConfiguration,
  rpcVariables,
  sharedVariables,
  signingKey,
} from '@assent/service';
import { z } from 'zod';
import { INVENTORY, inventoryName } from './contracts/index.js';

const schema = z.object({
  /** The participant name under which the coordinator knows this inventory. */
  INVENTORY_NAME: inventoryName.default(INVENTORY),
  INVENTORY_HTTP_PORT: port.default(4102),
  INVENTORY_HTTP_HOST: bindAddress,
  INVENTORY_DATABASE_URL: databaseUrl.default('sqlite:.assent/inventory.sqlite'),
  /** The signing key for verifying the coordinator's calls. By default, the service reads it from ASSENT_KEYS_FILE. */
  INVENTORY_KEY: signingKey.optional(),
  INVENTORY_OPERATOR_KEY: operatorKey,
  ...sharedVariables,
  /** The NATS servers, which are needed to receive branch calls over NATS and to publish the `stock.moved` event. */
  ASSENT_NATS_URL: natsUrl.optional(),
  /** With SHOP_RPC_URL and SHOP_RPC_KEY, the service handles the messages of orders with the mode `rpc`. */
  ...rpcVariables,
  /** Where the service registers its branch of such an order, and with which API key. */
  INVENTORY_COORDINATOR_URL: coordinatorUrl,
  INVENTORY_COORDINATOR_KEY: coordinatorKey,
  /** Injected faults (demo and tests only), see `parseFaults`. */
  ASSENT_DEMO_FAULTS: z.string().optional(),
});

/** Reads the configuration from the environment. Throws a `ConfigurationError` that lists every problem. */
export const readInventoryConfiguration = (env: NodeJS.ProcessEnv) =>
  readConfiguration(schema, env, () => unknownVariablesIn(env).misspelled);

export const unknownVariablesIn = (env: NodeJS.ProcessEnv) => unknownToService(env, 'INVENTORY', Object.keys(schema.shape));
