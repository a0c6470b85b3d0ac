import { homedir } from 'node:os';
import { hasEnvFileSyntax, plainDatabaseUrl, removeQuotes, unknownToService, unknownVariables, withHome, withoutQuotes } from './index.js';

describe('a value', () => {
  it.each([
    ['"/data/keys.json"', '/data/keys.json'],
    [" 'on' \r", 'on'],
    ['`on`', 'on'],
    ['“on”', 'on'],
    ['„on“', 'on'],
    ['‘on’', 'on'],
    ['" on "', 'on'],
    ['""', ''],
    [`"it's"`, "it's"],
  ])('loses the quotes of an env file: %s', (given, meant) => {
    expect(withoutQuotes(given)).toBe(meant);
  });

  it.each(['"a","b"', '"/data/keys.json', 'q="{gid}"', `mysql://u:it's@host/db`, '"', '\'on"'])(
    'keeps quotes that may mean something: %s',
    (given) => {
      expect(withoutQuotes(given)).toBe(given);
    },
  );

  it('loses them for a library that reads the environment itself', () => {
    const env = { OTEL_EXPORTER_OTLP_ENDPOINT: '"http://collector:4318"', OTHER: '"x"' };
    removeQuotes(env, 'OTEL_');
    expect(env).toEqual({ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector:4318', OTHER: '"x"' });
  });

  it('has syntax of an env file if a quote is left at an end, or a comment', () => {
    expect(
      ['"a', 'a"', '\\"a\\"', '“a', 'a’', '/data/keys.json # of the shop', '"a" # b'].filter((text) => !hasEnvFileSyntax(text)),
    ).toEqual([]);
    expect(hasEnvFileSyntax(`/data/o'brien/keys.json`)).toBe(false);
  });
});

it.each([
  ['SQLite:Shop.sqlite', 'sqlite:Shop.sqlite'],
  ['sqlite:~/shop.sqlite', `sqlite:${homedir()}/shop.sqlite`],
  ['sqlite:///data/', 'sqlite:///data/'],
  ['MySQL://Ada:Secret@DB:3306/Shop/', 'mysql://Ada:Secret@DB:3306/Shop'],
  ['mariadb://db/shop/?ssl-ca=/etc/ca/', 'mariadb://db/shop?ssl-ca=/etc/ca/'],
  ['./shop.sqlite', './shop.sqlite'],
])('a database may be written as %s', (given, meant) => {
  expect(plainDatabaseUrl(given)).toBe(meant);
});

it('only a path that begins with ~/ is in the home folder', () => {
  expect(['~/keys.json', 'a/~/b', '~backup', '/data/keys.json'].map(withHome)).toEqual([
    `${homedir()}/keys.json`,
    'a/~/b',
    '~backup',
    '/data/keys.json',
  ]);
});

describe('a variable that nothing reads', () => {
  const read = ['SHOP_HTTP_PORT', 'SHOP_HTTP_HOST', 'SHOP_DATABASE_URL', 'SHOP_MODE', 'SHOP_KEY'];
  const unknown = (env: Record<string, string>) => Object.values(unknownVariables(env, { prefix: 'SHOP', read })).flat();

  it.each([
    ['SHOP_DATABSE_URL', 'SHOP_DATABASE_URL'],
    ['SHOP_DB_URL', 'SHOP_DATABASE_URL'],
    ['SHOP_PORT', 'SHOP_HTTP_PORT'],
    ['SHOP_HTTP_PROT', 'SHOP_HTTP_PORT'],
    ['SHOP_MDOE', 'SHOP_MODE'],
    ['SHOP_KYE', 'SHOP_KEY'],
    ['SHOP_KEYS', 'SHOP_KEY'],
    ['shop_mode', 'SHOP_MODE'],
    ['SHOP-MODE', 'SHOP_MODE'],
  ])('is named with the nearest one: %j', (name, nearest) => {
    const misspelled = [`${name} is unknown. The nearest name is ${nearest}`];
    expect(unknownVariables({ [name]: 'SECRET' }, { prefix: 'SHOP', read })).toEqual({ misspelled, unrelated: [] });
  });

  it.each([
    ['SHOP_MODE ', '"SHOP_MODE "'],
    ['\ufeffSHOP_MODE', '"\\ufeffSHOP_MODE"'],
    ['  \nSHOP_MODE', '"  \\nSHOP_MODE"'],
  ])('shows the invisible characters of %j', (name, shown) => {
    const misspelled = [expect.stringContaining(`${shown} is unknown, because it has invisible characters`)];
    expect(unknownVariables({ [name]: 'SECRET' }, { prefix: 'SHOP', read })).toEqual({ misspelled, unrelated: [] });
  });

  it.each(['SHOP_VERSION', 'SHOP_HOME', 'SHOP_PROVIDER_URL', 'SHOP_URL'])('is only unrelated if no name is close: %s', (name) => {
    const unrelated = [`${name} is unknown, and is ignored`];
    expect(unknownVariables({ [name]: 'SECRET' }, { prefix: 'SHOP', read })).toEqual({ misspelled: [], unrelated });
  });

  it('is accepted if it is empty, of another program, or the same to Windows', () => {
    expect(unknown({ SHOP_MDOE: '""', SHOPPING_MODE: 'x', SHOP: 'x', MY_SHOP_MODE: 'x', shop_mode: 'on', SHOP_MODE: 'on' })).toEqual([]);
  });

  it('is accepted if Kubernetes or Docker makes it of the name of a service', () => {
    const ofPlatforms = {
      SHOP_PORT: 'tcp://10.0.0.7:80',
      SHOP_SERVICE_HOST: '10.0.0.7',
      SHOP_SERVICE_PORT: '80',
      SHOP_SERVICE_PORT_HTTP: '80',
      SHOP_PORT_80_TCP: 'tcp://10.0.0.7:80',
      SHOP_PORT_80_TCP_PROTO: 'tcp',
      SHOP_PORT_80_TCP_PORT: '80',
      SHOP_PORT_80_TCP_ADDR: '10.0.0.7',
      SHOP_HTTP_PORT_4100_UDP_ADDR: '10.0.0.7',
      SHOP_DB_NAME: '/shop/db',
      SHOP_DB_ENV_MYSQL_VERSION: '8',
    };
    expect(unknown(ofPlatforms)).toEqual([]);
    expect(unknown({ SHOP_PORT: '4200' })).toHaveLength(1);
  });

  it('may be of the coordinator, unless it looks like one that the service reads', () => {
    const names = [...read, 'ASSENT_KEYS_FILE', 'ASSENT_MODE'];
    expect(unknownToService({ ASSENT_AUTH: 'on', ASSENT_KEY: 'x', SHOP_API_KEY: 'x' }, 'SHOP', names)).toEqual({
      misspelled: [],
      unrelated: [],
    });
    expect(unknownToService({ ASSENT_KEY_FILE: 'x', ASSENT_MDOE: 'x', SHOP_MDOE: 'x' }, 'SHOP', names).misspelled).toEqual([
      'SHOP_MDOE is unknown. The nearest name is SHOP_MODE',
      'ASSENT_KEY_FILE is unknown. The nearest name is ASSENT_KEYS_FILE',
      'ASSENT_MDOE is unknown. The nearest name is ASSENT_MODE',
    ]);
  });
});
