/** Entry point of the payment service. */
import { boot, rpcOptionsOf, serve, serverTransport, setUpProcess, sharedOptions } from '@assent/service';
import { readPaymentConfiguration, unknownVariablesIn } from './configuration.js';
import { paymentWith } from './payment.module.js';

void boot('payment', async () => {
  const env = readPaymentConfiguration(process.env);
  const setup = setUpProcess('payment', env, unknownVariablesIn(process.env).unrelated);
  const rpc = rpcOptionsOf(env, setup.logger);
  const coordinator = { urls: [env.PAYMENT_COORDINATOR_URL], key: env.PAYMENT_COORDINATOR_KEY };
  const module = paymentWith({
    ...(await sharedOptions('payment', env, env.PAYMENT_KEY)),
    databaseUrl: env.PAYMENT_DATABASE_URL,
    operatorKey: env.PAYMENT_OPERATOR_KEY,
    rpc: rpc && { ...rpc, coordinator },
  });
  return serve(module, {
    ...setup,
    host: env.PAYMENT_HTTP_HOST,
    port: env.PAYMENT_HTTP_PORT,
    microservice: rpc && serverTransport('payment', rpc),
  });
});
