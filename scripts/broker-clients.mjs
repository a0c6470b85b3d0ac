/** Installs the clients of Kafka and RabbitMQ in test/brokers, for the system tests, the fault campaign and the benchmark. */
import { installPackagesOf } from './packages.mjs';

/** Exits with a message if the installation fails. */
export function provideBrokerClients(name) {
  installPackagesOf(name, 'test/brokers', 'the clients of Kafka and RabbitMQ');
}
