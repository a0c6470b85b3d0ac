/** `assent doctor` against real servers. */
import { randomBytes } from 'node:crypto';
import { jetstreamManager, StorageType } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import mysql from 'mysql2/promise';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeOn, mariadb, mysqlServer } from '../support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { type TestFolder, testFolder } from './support/coordinators.js';

const PASSWORD = 'secret';

describe('assent doctor', () => {
  let folder: TestFolder;
  beforeAll(() => {
    folder = testFolder();
  });
  afterAll(() => folder.remove());

  /** The diagnoses that are not `ok`, for a coordinator with these variables. */
  async function examine(environment: Readonly<Record<string, string>>, ...args: readonly string[]) {
    const all = { ASSENT_AUTH: 'on', ASSENT_DATABASE_URL: `sqlite:${folder.path}/a.sqlite`, ...environment };
    const { code, lines } = await runCommand(all, 'doctor', '--json', ...args);
    const diagnoses = JSON.parse(lines.join()) as { readonly state: string; readonly detail: string; readonly remedy: string }[];
    return { code, wrong: diagnoses.filter(({ state }) => state !== 'ok') };
  }

  it('finds nothing wrong where a coordinator was never started', async () => {
    expect(await examine({})).toEqual({ code: 0, wrong: [] });
  });

  it('notices that "assent start" would demand ASSENT_AUTH', async () => {
    const { code, wrong } = await examine({ ASSENT_AUTH: '' });
    expect([code, wrong[0]?.remedy]).toEqual([0, expect.stringContaining('Set ASSENT_AUTH=on')]);
  });

  it('names invalid variables', async () => {
    const { code, wrong } = await examine({ ASSENT_HTTP_PORT: 'x' });
    expect([code, wrong[0]?.detail]).toEqual([1, expect.stringContaining('ASSENT_HTTP_PORT')]);
  });

  describeOnNats('NATS', () => {
    let server: NatsServer;
    afterEach(() => server.stop());

    it('must be available, and keep events on disk', async () => {
      server = await startNats();
      const environment = { ASSENT_NATS_URL: `nats://127.0.0.1:${server.port}` };
      expect(await examine(environment)).toEqual({ code: 0, wrong: [] });
      const connection = await connect({ servers: [`127.0.0.1:${server.port}`] });
      await (await jetstreamManager(connection)).streams.add({ name: 'MINE', subjects: ['assent.tx.*.*'], storage: StorageType.Memory });
      await connection.close();
      const inMemory = await examine(environment);
      expect([inMemory.code, inMemory.wrong[0]?.detail]).toEqual([1, expect.stringContaining('MINE is in memory')]);
      await server.kill();
      const away = await examine(environment);
      expect([away.code, away.wrong[0]?.remedy]).toEqual([1, expect.stringContaining('events wait in the database')]);
    });
  });

  describeOn(mariadb, 'a participant', () => {
    it('is told that it cannot have XA branches', async () => {
      const { code, wrong } = await examine({}, '--xa', `${await mariadb.start()}/mysql`);
      expect([code, wrong[0]?.detail]).toEqual([1, expect.stringContaining('cannot keep prepared branches')]);
    });
  });

  describeOn(mysqlServer, 'a participant with XA branches', ({ url, createDatabase }) => {
    it('needs the right to recover them, and is told the statement that grants it', async () => {
      const { name, drop } = await createDatabase();
      const user = `u_${randomBytes(4).toString('hex')}`;
      const admin = await mysql.createConnection({ uri: url ?? '' });
      await admin.query(`CREATE USER '${user}'@'%' IDENTIFIED BY '${PASSWORD}'`);
      await admin.query(`GRANT ALL ON ${name}.* TO '${user}'@'%'`);
      const own = `mysql://${user}:${PASSWORD}@${new URL(url ?? '').host}/${name}`;
      const { code, wrong } = await examine({}, '--xa', own);
      expect([code, wrong]).toEqual([1, [expect.objectContaining({ remedy: `GRANT XA_RECOVER_ADMIN ON *.* TO '${user}'@'%'` })]]);
      await admin.query(wrong[0]?.remedy ?? '');
      expect(await examine({}, '--xa', own)).toEqual({ code: 0, wrong: [] });
      await admin.query(`DROP USER '${user}'@'%'`);
      await admin.end();
      await drop();
    });
  });
});
