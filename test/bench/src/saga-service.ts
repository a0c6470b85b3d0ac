/** A service with a saga of two inline steps that do nothing. The arguments are its port and its signing key. */
import { createServer } from 'node:http';
import { createParticipant } from 'assent/participant/standalone';

const [port, keys = ''] = process.argv.slice(2);
const service = createParticipant({ name: 'sagas', keys });

service.saga('inline', {}, async (_order, saga) => {
  await saga.run('stock', async () => 'deducted', { undo: async () => undefined });
  return saga.run('charge', async () => 'charged', { undo: async () => undefined });
});

await service.start();
createServer({ keepAliveTimeout: 60_000 }, service.listener).listen(Number(port), '127.0.0.1', () => process.send?.('listening'));
