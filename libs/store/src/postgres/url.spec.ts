import pg from 'pg';
import { readPostgresUrl } from './url.js';

describe('a PostgreSQL URL', () => {
  it('has the port 5432, the schema "assent" and no TLS by default', () => {
    expect(readPostgresUrl('postgres://ada@db/shop', {})).toEqual({
      hosts: [{ host: 'db', port: 5_432 }],
      user: 'ada',
      password: '',
      database: 'shop',
      schema: 'assent',
      ssl: false,
      shown: 'db/shop',
    });
  });

  it('can name several hosts and a schema, and can contain encoded characters', () => {
    expect(readPostgresUrl('postgresql://ada:p%40%2C@one:1,[::1]:2,three/my%20shop?schema=sagas&target_session_attrs=any')).toMatchObject({
      hosts: [
        { host: 'one', port: 1 },
        { host: '::1', port: 2 },
        { host: 'three', port: 5_432 },
      ],
      password: 'p@,',
      database: 'my shop',
      schema: 'sagas',
    });
  });

  it('can name the directory of a Unix socket as its host', () => {
    expect(readPostgresUrl('postgresql://ada@%2Frun%2FPostgreSQL/shop').hosts).toEqual([{ host: '/run/PostgreSQL', port: 5_432 }]);
  });

  it.each([
    ['db,/shop', /Expected postgresql:/],
    ['db:99999/shop', /Expected postgresql:/],
    ['db/shop%', /Expected postgresql:/],
    ['db/shop?sslmod=require', /"sslmod" is unknown/],
    ['db/shop?ssl=yes', /ssl must be/],
    ['db/shop?port=x', /not a port number/],
    ['db/shop?sslmode=required', /sslmode must be/],
    ['db/shop?sslmode=constructor', /sslmode must be/],
    ['db/shop?sslmode=disable&sslmode=require', /given twice/],
    ['db/shop?sslrootcert=/no/such/file', /sslrootcert cannot be read/],
    ['db/shop?schema=Sagas', /The schema must/],
    ['db/shop?schema=pg_sagas', /The schema must/],
  ])('that ends with %s is rejected without showing the password', (rest, message) => {
    const read = () => readPostgresUrl(`postgresql://ada:secret@${rest}`);
    expect(read).toThrow(message);
    expect(read).not.toThrow(/secret/);
  });
});

describe("the URL and variables of an application's driver", () => {
  const variables = { PGHOST: 'other', PGPORT: '6432', PGUSER: 'bob', PGPASSWORD: 'hidden', PGDATABASE: 'bank' };
  const protectionOf = (ssl: unknown) =>
    ssl && ((ssl as { rejectUnauthorized?: boolean }).rejectUnauthorized === false ? 'encrypted' : 'verified');
  beforeEach(() => void jest.spyOn(process, 'emitWarning').mockImplementation());
  afterEach(() => jest.restoreAllMocks());

  it.each([
    '',
    '/shop',
    'db',
    'ada@db/',
    'ada:50%!@db/shop',
    '[::1]:7/shop',
    'ada@corp:p@s:s@db/shop',
    'ada@/shop?host=/cloudsql/project:region:db',
    'ada:a@db:1/shop?host=one&port=2&user=eve&password=b',
    'db/shop?channel_binding=require&application_name=shop&options=-c%20jit%3Doff&pgbouncer=true&connection_limit=1',
    ...['true', '1', '0', 'no-verify'].map((value) => `db/shop?ssl=${value}`),
    ...['disable', 'allow', 'prefer', 'no-verify', 'verify-ca', 'verify-full'].map((mode) => `db/shop?sslmode=${mode}`),
    ...['prefer', 'require'].map((mode) => `db/shop?sslmode=${mode}&uselibpqcompat=true`),
    'db/shop?sslnegotiation=direct',
  ])('mean the same to the coordinator: postgres://%s', (rest) => {
    const modes = ['', 'disable', 'allow', 'prefer', 'no-verify', 'require', 'verify-ca', 'verify-full'];
    for (const environment of [{ PGUSER: 'bob' }, ...modes.map((PGSSLMODE) => ({ ...variables, PGSSLMODE }))]) {
      jest.replaceProperty(process, 'env', environment);
      const { host, port, user, password, database, ssl } = new pg.Client(`postgres://${rest}`);
      const address = readPostgresUrl(`postgres://${rest}`);
      expect(address).toMatchObject({ hosts: [{ host, port }], user, password: password ?? '', database });
      expect(protectionOf(address.ssl)).toBe(protectionOf(ssl));
    }
  });

  it('leave sslmode=require its meaning in psql', () => {
    expect(protectionOf(readPostgresUrl('postgres://db/shop?sslmode=require', { PGSSLMODE: 'disable' }).ssl)).toBe('encrypted');
  });

  it('are rejected if PGSSLMODE is misspelled, or if a part of the password would be taken for a parameter', () => {
    expect(() => readPostgresUrl('postgres://db/shop', { PGSSLMODE: 'verify_full' })).toThrow('PGSSLMODE must be');
    expect(() => readPostgresUrl('postgres://ada:1?secret@db/shop')).toThrow(/^Expected postgresql:/);
  });
});
