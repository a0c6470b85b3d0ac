/** Entry point of the shipping service. */
import { boot, serve, setUpProcess, sharedOptions } from '@assent/service';
import { readShippingConfiguration, unknownVariablesIn } from './configuration.js';
import { shippingWith } from './shipping.module.js';

void boot('shipping', async () => {
  const env = readShippingConfiguration(process.env);
  const setup = setUpProcess('shipping', env, unknownVariablesIn(process.env).unrelated);
  const module = shippingWith({
    ...(await sharedOptions('shipping', env, env.SHIPPING_KEY)),
    databaseUrl: env.SHIPPING_DATABASE_URL,
    operatorKey: env.SHIPPING_OPERATOR_KEY,
    coordinatorUrl: env.SHIPPING_COORDINATOR_URL,
    coordinatorKey: env.SHIPPING_COORDINATOR_KEY,
  });
  return serve(module, { ...setup, host: env.SHIPPING_HTTP_HOST, port: env.SHIPPING_HTTP_PORT });
});
