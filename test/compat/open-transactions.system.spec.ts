/** Transactions that the build a1c1f12c left open are finished by today's coordinator and library. `record.mjs` has recorded both databases. */
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { sqliteDriver } from '@assent/database/sqlite';
import { startCoordinator, testFolder } from '../e2e/support/coordinators.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { resume } from './a1c1f12c/program.js';

const key = `whsec_${Buffer.alloc(32, 'key').toString('base64')}`;
/** The stored saga of a dtm client contains the URLs of its steps, so its service needs the port of the recording, which `freePort` never returns. */
const BANK_PORT = 14_669;

it('finishes a sleeping saga, one between its steps, declared reservations and a saga of a dtm client', async () => {
  const [folder, port] = [testFolder(), await freePort()];
  const unpack = (name: string) => {
    writeFileSync(join(folder.path, name), gunzipSync(readFileSync(join(__dirname, 'a1c1f12c', `${name}.gz`))));
    return join(folder.path, name);
  };
  const [stored, file] = [unpack('open-coordinator.sqlite'), unpack('open-shop.sqlite')];
  // Otherwise the transactions would time out some days after the recording.
  const database = new (sqliteDriver())(stored);
  database.exec('UPDATE retry_policy SET deadline_ms = NULL');
  database.close();
  const bankCalls: string[] = [];
  const bank = createServer((request, response) => {
    void text(request).then((body) => {
      bankCalls.push(`${request.url?.split('?')[0]} ${body}`);
      response.end('{"dtm_result":"SUCCESS"}');
    });
  }).listen(BANK_PORT, '127.0.0.1');
  const coordinator = await startCoordinator(folder, {
    ASSENT_DATABASE_URL: `sqlite:${stored}`,
    ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}`,
    ASSENT_PARTICIPANT_KEYS: `shop=${key}`,
    ASSENT_DTM_PORT: '0',
    ASSENT_DTM_ORIGINS: `http://127.0.0.1:${BANK_PORT}`,
  });
  try {
    const logger = { log() {}, warn() {}, error: console.error };
    expect(await resume({ coordinator: coordinator.url, key, port, file, logger, until })).toEqual({
      asleep: ['committed', { deliveries: 2 }],
      halfway: ['committed', { wasJammed: true, printed: { label: 'L1' } }],
      'to-confirm': ['committed', null],
      'to-cancel': ['aborted', null],
      stock: [{ sku: 'tea', available: 70, reserved: 0, sold: 30 }],
    });
    await until('the dtm saga commits', async () => (await coordinator.get('/v1/transactions/dtm-saga')).body.status === 'committed');
    expect(bankCalls.at(-1)).toBe('/in {"amount":30}');
  } finally {
    await coordinator.stop();
    bank.close();
    folder.remove();
  }
});
