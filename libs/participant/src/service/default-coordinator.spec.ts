import fc from 'fast-check';
import { Client, type ClientConfig } from 'pg';
import { readPostgresUrl } from '../../../store/src/postgres/url.js';
import { createParticipant } from '../bindings/standalone/index.js';
import { withDefaultDatabase } from './default-coordinator.js';
import type { PostgresSettings } from './ports.js';

const addressFor = (settings: PostgresSettings | undefined) =>
  readPostgresUrl(withDefaultDatabase(true, { postgresSettings: () => settings }, 'test').database);

afterEach(() => jest.restoreAllMocks());

it('connects to the same server as the pool, as the same user and with the same protection', () => {
  const text = fc.string({ minLength: 1 });
  const urls = ['', '?schema=public', '?sslmode=disable', '?sslmode=no-verify', '?ssl=true'].map(
    (query) => `postgres://a:b%40@db:1/c${query}`,
  );
  const settings = fc.record(
    {
      connectionString: fc.constantFrom(undefined, '', ...urls),
      host: fc.constantFrom('db', '::1', '/run/postgresql'),
      port: fc.integer({ min: 1, max: 65_535 }),
      user: text,
      password: text,
      database: text,
      ssl: fc.constantFrom<PostgresSettings['ssl']>(true, false, {}, { rejectUnauthorized: false }),
    },
    { requiredKeys: ['user', 'password'] },
  );
  const protectionOf = (ssl: unknown) => ssl !== false && ((ssl as { rejectUnauthorized?: boolean }).rejectUnauthorized ?? true).toString();
  fc.assert(
    fc.property(settings, (given) => {
      const { host, port, user, password, database, ssl } = new Client(given as ClientConfig);
      const address = addressFor(given);
      expect(address).toMatchObject({ hosts: [{ host, port }], user, password, database, schema: 'assent' });
      expect(protectionOf(address.ssl)).toBe(protectionOf(ssl));
    }),
  );
  expect(addressFor({ connectionString: 'postgres://db/a?sslmode=require' }).ssl).toMatchObject({ rejectUnauthorized: true });
});

it.each<[PostgresSettings | undefined, string]>([
  [{ password: () => 'secret' }, 'password is a function'],
  [{ ssl: { ca: 'PEM' } }, 'ssl.ca'],
  [{ stream: () => null }, 'custom stream'],
  [{ connectionString: 'socket:/run?db=a' }, 'does not start with'],
  [undefined, 'does not reveal'],
])('refuses settings that a URL cannot express: %j', (settings, cause) => {
  expect(() => addressFor(settings)).toThrow(new RegExp(`${cause}.*Set coordinator: \\{ database`));
});

it.each(['NODE_ENV', 'ASSENT_MODE'])('uses a SQLite file without PostgreSQL, unless %s is production', (variable) => {
  const expected = { port: 1, database: 'sqlite:.assent/coordinator.sqlite', variables: { ASSENT_MODE: 'development' } };
  expect(withDefaultDatabase({ port: 1 }, {}, 'test')).toEqual(expected);
  jest.replaceProperty(process, 'env', { [variable]: 'production' });
  expect(() => createParticipant({ name: 'shop', coordinator: true })).toThrow(/in production.*Set coordinator: \{ database/);
  expect(addressFor({ database: 'shop' }).database).toBe('shop');
  expect(withDefaultDatabase({ variables: { ASSENT_DATABASE_URL: 'mysql://db/a' } }, {}, 'test').database).toBe('mysql://db/a');
});

it.each([{ database: undefined, port: 1 }, { urls: undefined }, { databse: 'postgres://db', port: 1 }, { port: -1 }, {}, 'true'])(
  'does not take %j for a request for the defaults',
  (coordinator) => expect(() => createParticipant({ name: 'shop', coordinator: coordinator as never })).toThrow('coordinator'),
);
