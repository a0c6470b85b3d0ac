/** A coordinator on NATS as providers run it: with credentials files, sizes for streams, and the default limit on messages. */
import { createParticipant } from '@assent/participant/standalone';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeys } from '@nats-io/transport-node';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { until } from '../support/until.js';
import { databaseOf, startCoordinator, testFolder } from './support/coordinators.js';
import { writeFiles } from './support/files.js';

type KeyPair = ReturnType<typeof nkeys.createUser>;

const folder = testFolder();
const stops: (() => Promise<unknown>)[] = [];

afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});
afterAll(() => folder.remove());

async function serve(settings: string): Promise<NatsServer> {
  const server = await startNats({ args: ['--config', writeFiles(folder, { settings }).settings] });
  stops.push(() => server.stop());
  return server;
}

async function doctor(variables: Readonly<Record<string, string>>): Promise<string> {
  return (await runCommand({ ASSENT_DATABASE_URL: databaseOf(folder), ...variables }, 'doctor')).lines.join();
}

function jwtOf(subject: KeyPair, issuer: KeyPair, claims: object): string {
  const body = { iss: issuer.getPublicKey(), sub: subject.getPublicKey(), nats: { ...claims, version: 2 } };
  const text = [{ typ: 'JWT', alg: 'ed25519-nkey' }, body].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${Buffer.from(issuer.sign(Buffer.from(text))).toString('base64url')}`;
}

const UNLIMITED = { subs: -1, data: -1, payload: -1 };

function writeCredentials(account: KeyPair) {
  const user = nkeys.createUser();
  const block = (title: string, text: string) => `-----BEGIN ${title}-----\r\n${text}\r\n------END ${title}------`;
  const jwt = block('NATS USER JWT', jwtOf(user, account, { type: 'user', ...UNLIMITED }));
  const seed = block('USER NKEY SEED', Buffer.from(user.getSeed()).toString());
  return writeFiles(folder, { ASSENT_NATS_CREDS_FILE: `${jwt}\r\n${seed}` });
}

describeOnNats('an account on NATS', () => {
  it('is entered with a credentials file, which can be replaced while the node runs', async () => {
    const [operator, system, account] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createAccount()];
    const claims = { type: 'account', limits: { ...UNLIMITED, conn: -1 } };
    const accounts = [system, account].map((one) => `${one.getPublicKey()}: "${jwtOf(one, operator, claims)}"`);
    const { url } = await serve(`operator: "${jwtOf(operator, operator, { type: 'operator' })}"
      system_account: ${system.getPublicKey()}
      resolver: MEMORY
      resolver_preload: { ${accounts.join(', ')} }`);
    const variables = {
      ASSENT_NATS_URL: url,
      ASSENT_PARTICIPANTS: 'shop=nats:',
      ASSENT_EVENTS: 'off',
      ...writeCredentials(nkeys.createAccount()),
    };
    const log: string[] = [];
    const node = await startCoordinator(folder, { ...variables, ASSENT_LOG_LEVEL: 'info' }, 'ready', { write: (line) => log.push(line) });
    stops.push(() => node.stop());
    expect(await doctor(variables)).toContain('Authorization Violation');
    writeCredentials(account);
    await until('both connections are open', () => log.filter((line) => line.includes('NATS connected')).length >= 2);
    expect(await doctor(variables)).toMatch(/ok +nats/);
  });

  it('that requires sizes gets the command that creates the stream', async () => {
    const { url } = await serve(
      'no_auth_user: ada\naccounts { A { jetstream { max_bytes_required: true }, users: [{ user: ada, password: pw }] } }',
    );
    expect(await doctor({ ASSENT_NATS_URL: url })).toMatch(
      /PROBLEM.*requires a size.*\n.*nats stream add ASSENT_TX --subjects='assent.tx.\*.\*'/,
    );
    const connection = await connect({ servers: url });
    stops.push(() => connection.close());
    await (await jetstreamManager(connection)).streams.add({ name: 'ASSENT_TX', subjects: ['assent.tx.*.*'], max_bytes: 1_000_000 });
    expect(await doctor({ ASSENT_NATS_URL: url })).not.toMatch(/PROBLEM +nats/);
  });
});

describeOnNats('a saga that outgrows the messages of NATS', () => {
  it('names the remedy, and is undone once an operator has applied it', async () => {
    const server = await serve('max_payload: 1MB');
    const variables = { ASSENT_NATS_URL: server.url, ASSENT_PARTICIPANTS: 'shop=nats:' };
    expect(await doctor(variables)).toContain('Set max_payload: 2MB');
    const node = await startCoordinator(folder, variables);
    stops.push(() => node.stop());
    const logger = { info: jest.fn(), warn: jest.fn(), error: jest.fn() };
    const shop = createParticipant({
      name: 'shop',
      keys: node.key('shop'),
      nats: { servers: [server.url] },
      coordinator: { urls: [node.url] },
      logger,
    });
    stops.push(() => shop.stop());
    const effects = new Set<number>();
    const grow = shop.saga('grow', {}, async (_payload, saga) => {
      for (let step = 0; step < 30; step += 1) {
        const action = () => {
          effects.add(step);
          return 'x'.repeat(50_000);
        };
        await saga.run(`step-${step}`, action, { undo: () => void effects.delete(step) });
      }
    });
    await shop.start();
    const { gid } = await grow.start({});
    const shown = async () => (await node.get(`/v1/transactions/${gid}`)).body;
    await until('the saga is parked', async () => JSON.stringify(await shown()).includes('history_too_large'));
    await node.post(`/v1/transactions/${gid}/abort`, { reason: 'it has grown too large' });
    await until('the remedy is named', async () => JSON.stringify(await shown()).includes('set max_payload to 2MB'));
    writeFiles(folder, { settings: 'max_payload: 2MB' });
    await server.kill();
    await server.restart();
    expect(await doctor(variables)).not.toContain('max_payload');
    await until('the saga is undone', async () => (await shown()).status === 'aborted');
    expect(effects).toEqual(new Set());
  });
});
