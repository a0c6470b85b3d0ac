import { problemsOf } from '../../../../test/support/coordinator/problems-of.js';
import { ignoredVariablesIn, readConfiguration } from './index.js';
import { variables } from './variables.js';

const KEY = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;

describe('The configuration', () => {
  it('needs no variables: each has a default', () => {
    const configuration = readConfiguration({});
    expect(configuration).toMatchObject({
      mode: 'production',
      http: { host: '127.0.0.1', port: 4100 },
      databaseUrl: 'sqlite:.assent/coordinator.sqlite',
      participants: [],
      keysFile: '.assent/keys.json',
    });
    expect(configuration.nodeName).toMatch(/^[A-Za-z0-9._-]{1,64}$/);
  });

  it('allows failpoints in development only', () => {
    const ASSENT_FAILPOINT = 'driver.after-persist:crash@3';
    const { failpoints } = readConfiguration({ ASSENT_FAILPOINT, ASSENT_MODE: 'development' });
    expect(failpoints).toEqual([{ name: 'driver.after-persist', effect: { kind: 'crash' }, at: 3 }]);
    expect(problemsOf({ ASSENT_FAILPOINT })).toEqual(['ASSENT_FAILPOINT requires ASSENT_MODE=development']);
    expect(problemsOf({ ASSENT_FAILPOINT: 'nowhere:crash', ASSENT_MODE: 'development' })[0]).toContain('ASSENT_FAILPOINT "nowhere:crash"');
  });

  it('treats a removed variable like any other unknown one', () => {
    expect(ignoredVariablesIn({ ASSENT_BREAKER_LEAST_CALLS: '5' })).toEqual([expect.stringContaining('is unknown, and is ignored')]);
    expect(problemsOf({ ASSENT_BREAKER_OPEN_MS: '500' })).toEqual([expect.stringContaining('ASSENT_BREAKER_OPEN_MS is unknown')]);
  });

  it('treats an empty value as not set', () => {
    expect(readConfiguration({ ASSENT_HTTP_PORT: ' ', ASSENT_PARTICIPANTS: '' }).http.port).toBe(4100);
  });

  it('converts host names to lower case', () => {
    expect(readConfiguration({ ASSENT_ALLOWED_HOSTS: 'Assent.internal, 10.0.0.7, fd00:10:244::7, [::2]' }).http.allowedHosts).toEqual([
      'assent.internal',
      '10.0.0.7',
      '[fd00:10:244::7]',
      '[::2]',
    ]);
  });

  it('accepts addresses with upper case, a slash at the end and the standard port', () => {
    const configuration = readConfiguration({
      ASSENT_HTTP_HOST: 'Localhost',
      ASSENT_DATABASE_URL: 'MySQL://db/Assent/',
      ASSENT_ALLOWED_ORIGINS: 'https://Mail.internal/, https://files.internal:443, http://mail.internal:8080/',
    });
    expect(configuration.databaseUrl).toBe('mysql://db/Assent');
    expect(configuration.allowedOrigins.map(({ name }) => name)).toEqual([
      'https://mail.internal',
      'https://files.internal',
      'http://mail.internal:8080',
    ]);
  });

  it('ignores the variables that Kubernetes makes of the names of services', () => {
    expect(readConfiguration({ ASSENT_HTTP_PORT: 'tcp://10.0.0.7:4100' }).http.port).toBe(4_100);
  });

  it('reads which participants are called over NATS, and its address', () => {
    const { participants, nats } = readConfiguration({
      ASSENT_PARTICIPANTS: 'inventory=nats:inventory, payment=nats://payment, shipping=nats:',
      ASSENT_NATS_URL: 'nats://localhost:4222',
    });
    expect([participants.map(({ baseUrl }) => baseUrl), nats]).toEqual([['nats:', 'nats:', 'nats:'], { servers: ['localhost:4222'] }]);
    const own = { ASSENT_NATS_URL: 'nats://localhost:4222', ASSENT_NATS_INBOX_PREFIX: '_INBOX_coord' };
    expect(readConfiguration(own).nats).toEqual({ servers: ['localhost:4222'], inboxPrefix: '_INBOX_coord' });
    expect(problemsOf({ ASSENT_PARTICIPANTS: 'inventory=nats:' })).toEqual([
      'ASSENT_PARTICIPANTS requires ASSENT_NATS_URL, because "inventory" is called over NATS',
    ]);
    const reserved = ['ASSENT_PARTICIPANTS needs a base URL for "tx", because events use this name on NATS'];
    expect(problemsOf({ ASSENT_PARTICIPANTS: 'tx=nats:', ASSENT_NATS_URL: 'nats://localhost' })).toEqual(reserved);
    expect(problemsOf({ ASSENT_PARTICIPANTS: 'tx=registry:' })).toEqual(reserved);
    expect(problemsOf({ ASSENT_PARTICIPANTS: 'tx=http://tx.example:1' })).toEqual([]);
    expect(problemsOf({ ASSENT_NATS_URL: 'localhost' })[0]).toMatch(/^ASSENT_NATS_URL must be nats:/);
  });

  it('reads participants with base URL, key and limit', () => {
    const { participants } = readConfiguration({
      ASSENT_PARTICIPANTS: 'inventory=http://inventory:4102/, payment=https://payment/base',
      ASSENT_PARTICIPANT_KEYS: `payment=${KEY}`,
      ASSENT_CONCURRENCY: '10',
      ASSENT_PARTICIPANT_CONCURRENCY: 'payment=3',
    });
    expect(participants).toEqual([
      { name: 'inventory', baseUrl: 'http://inventory:4102', concurrency: 10 },
      { name: 'payment', baseUrl: 'https://payment/base', concurrency: 3, key: KEY },
    ]);
  });

  it.each(['mysql', 'mariadb', 'postgresql'])('advises to percent-encode the password in a %s URL, without showing it', (scheme) => {
    const [problem] = problemsOf({ ASSENT_DATABASE_URL: `${scheme}://assent:p@secret/9@host/assent` });
    expect(problem).toMatch(/percent-encode/i);
    expect(problem).not.toContain('secret');
  });

  it('reports all problems at once, and never shows a key', () => {
    const problems = problemsOf({
      ASSENT_HTTP_PORT: '70000',
      ASSENT_HTTP_HOST: '0.0.0.0',
      ASSENT_DATABASE_URL: 'oracle://db/x',
      ASSENT_PARTICIPANTS: 'inventory=ftp://inventory,x.y=http://z',
      ASSENT_PARTICIPANT_KEYS: 'inventory=whsec_short',
      ASSENT_ALLOWED_ORIGINS: 'https://mail.internal/path',
      ASSENT_MODE: 'staging',
    });
    expect(problems).toHaveLength(8);
    expect(problems.join('\n')).not.toContain('whsec_short');
    expect(problems.join('\n')).toMatch(/ASSENT_HTTP_HOST must be a loopback address/);
  });

  it.each([
    ['ASSENT_API_KEYS', 'assent_SECRET-of-somebody=order:service'],
    ['ASSENT_API_KEYS', 'order=service:assent_SECRET'],
    ['ASSENT_API_KEYS', 'order:service:assent_SECRET=x'],
    ['ASSENT_PARTICIPANT_KEYS', 'whsec_SECRET=inventory'],
    ['ASSENT_PARTICIPANT_KEYS', 'whsec_SECRET/==inventory'],
    ['ASSENT_ORIGIN_KEYS', 'whsec_SECRET=https://mail.internal'],
    ['ASSENT_PARTICIPANTS', 'inventory=http://user:SECRET@inventory:4102'],
    ['ASSENT_ALLOWED_ORIGINS', 'https://user:SECRET@mail.internal'],
    ['ASSENT_LINKS', 'trace=ftp://user:SECRET@jaeger/{traceId}'],
    ['ASSENT_DATABASE_URL', 'oracle://user:SECRET@db/x'],
    ['ASSENT_DATABASE_URL', 'postgres://user:SECRET@db/x?sslmod=require'],
    ['ASSENT_DATABASE_URL', 'postgres://user:SECRET%ff@db/x'],
    ['ASSENT_NATS_URL', 'http://user:SECRET@nats'],
    ['ASSENT_ALLOWED_HOSTS', 'https://user:SECRET@assent.internal'],
    ['ASSENT_ALLOWED_HOSTS', 'whsec_SECRET='],
  ])('shows no misplaced secret: %s=%s', (variable, value) => {
    const problems = problemsOf({ [variable]: value });
    expect(problems.length).toBeGreaterThan(0);
    expect(problems.join('\n')).not.toMatch(/secret/i);
  });

  it.each(Object.keys(variables.shape))('shows no secret that is in %s by mistake', (variable) => {
    const misplaced = [
      ...['xoxSECRET', 'SECRET=a', 'a=SECRET', 'a:admin=SECRET', 'SECRET:admin=x', 'a:SECRET=x', 'a,SECRET,SECRET', 'a=b,a=SECRET'],
      ...['https://hooks.example/services/T0/B0/xoxSECRET', 'hooks.example/T0/SECRET', 'a=hooks.example/T0/SECRET', 'hooks.example?SECRET'],
      ...['http://127.0.0.1/T0/SECRET', 'a=http://127.0.0.1/T0/SECRET', 'a=https://x.example/?token=SECRET', 'a=ftp://x.example/SECRET'],
      ...['https://user:SECRET@x.example', 'https://user:pa/SECRET@x.example', 'a=user:SECRET@x.example', 'a=https://x.example/{SECRET}'],
      ...['{"a":"SECRET"}', '"SECRET', 'SECRET"', '-----BEGIN SECRET', 'SECRET:crash', 'a:SECRET@1', '10.0.0.0/SECRET'],
    ];
    for (const value of misplaced) {
      const others = { ASSENT_AUTH: 'on', OTEL_TRACES_EXPORTER: 'otlp', ASSENT_JWT_ISSUER: 'i', ASSENT_JWT_AUDIENCE: 'a' };
      const environment = { ...others, ASSENT_JWT_PUBLIC_KEY_FILE: '/nowhere', [variable]: value };
      expect(problemsOf(environment).join('\n')).not.toMatch(/secret/i);
      const { ASSENT_JWT_ISSUER: _, ASSENT_JWT_AUDIENCE: __, ASSENT_JWT_PUBLIC_KEY_FILE: ___, ...valid } = environment;
      if (problemsOf(valid).length === 0) expect(readConfiguration(valid).ignored.join('\n')).not.toMatch(/secret/i);
    }
  });

  it('shows enough of a refused text to find it', () => {
    const shown = (variable: string, value: string) => /"(.*?)"/.exec(problemsOf({ [variable]: value })[0] ?? '')?.[1];
    expect(shown('ASSENT_WEBHOOK_ORIGINS', 'https://hooks.example:8443/services/T0/xoxb')).toBe('https://hooks.example:8443/...');
    expect(shown('ASSENT_RECONCILE_EXCEPT', 'payment-eu2')).toBe('payment-eu2');
    expect(shown('ASSENT_RECONCILE_EXCEPT', 'x7Kq9TzP')).toBe('x7K...');
    expect(shown('ASSENT_REGISTRY_HOSTS', '10.0.0.0/99')).toBe('10.0.0.0/99');
  });

  it('explains a port that Kubernetes has set', () => {
    expect(readConfiguration({ ASSENT_HTTP_PORT: 'tcp://10.0.0.7:4100' }).ignored).toEqual([
      'ASSENT_HTTP_PORT is the address of the Kubernetes Service "assent-http", not a port, and is ignored; the port is 4100',
    ]);
  });

  it('reports conflicts between variables too, except with invalid ones', () => {
    const keys = { ASSENT_PARTICIPANT_KEYS: `payment=${KEY}`, ASSENT_PARTICIPANTS: 'a=http://127.0.0.1:1' };
    expect(problemsOf({ ...keys, ASSENT_MODE: 'development', ASSENT_HTTP_PORT: 'x' })).toEqual([
      'ASSENT_HTTP_PORT must be a whole number from 0 to 65535',
      'ASSENT_PARTICIPANT_KEYS contains "payment", which is not in ASSENT_PARTICIPANTS',
    ]);
    expect(problemsOf({ ...keys, ASSENT_MODE: 'staging', ASSENT_PARTICIPANTS: 'a' })).toEqual([
      'ASSENT_MODE must be production or development',
      'ASSENT_PARTICIPANTS must be a comma-separated list of name=value',
    ]);
  });

  it.each([
    ['ASSENT_ALLOWED_HOSTS', 'assent.internal:80', /not a host name without a port/],
    ['ASSENT_PARTICIPANT_KEYS', `payment=${KEY}`, /contains "payment", which is not in ASSENT_PARTICIPANTS/],
    ['ASSENT_ORIGIN_KEYS', `https://mail.internal=${KEY}`, /which is not in ASSENT_ALLOWED_ORIGINS/],
    ['ASSENT_ALLOWED_ORIGINS', 'http://127.0.0.1:1', /ASSENT_MODE=development allows loopback/],
    ['ASSENT_ALLOWED_ORIGINS', 'http://localhost:1', /which is not allowed/],
    ['ASSENT_PARTICIPANTS', 'a=http://b,a=http://c', /contains a twice/],
    ['ASSENT_PARTICIPANTS', 'a', /list of name=value/],
    ['ASSENT_PARTICIPANTS', 'a=http://user:secret@b', /not a base URL/],
    ['ASSENT_ALLOWED_ORIGINS', 'http://169.254.169.254', /which is not allowed/],
    ['ASSENT_MAX_BODY_BYTES', '1024', /ASSENT_MAX_PAYLOAD_BYTES must not be greater/],
    ['ASSENT_LEASE_MS', '1e3', /whole number/],
  ])('refuses %s=%s', (variable, value, message) => {
    const problems = problemsOf({ [variable]: value });
    expect(problems).toHaveLength(1);
    expect(problems[0]).toMatch(message);
  });

  it('allows listed participants on loopback in production, but no other forbidden address', () => {
    expect(problemsOf({ ASSENT_PARTICIPANTS: 'a=http://127.0.0.1:1,b=http://localhost:2,c=http://[::1]:3' })).toEqual([]);
    expect(problemsOf({ ASSENT_PARTICIPANTS: 'a=http://169.254.169.254,b=http://0.0.0.0:1' })).toHaveLength(2);
  });

  it('allows loopback in development, but never the address of a metadata service', () => {
    expect(problemsOf({ ASSENT_MODE: 'development', ASSENT_PARTICIPANTS: 'a=http://127.0.0.1:1' })).toEqual([]);
    expect(problemsOf({ ASSENT_MODE: 'development', ASSENT_PARTICIPANTS: 'a=http://169.254.169.254' })).toHaveLength(1);
  });

  describe('of access', () => {
    const key = `assent_${'k'.repeat(43)}`;

    it('requires authentication for listen addresses other than loopback', () => {
      expect(problemsOf({ ASSENT_HTTP_HOST: '0.0.0.0' })[0]).toMatch(/must be a loopback address .* unless ASSENT_AUTH=on/);
      expect(problemsOf({ ASSENT_HTTP_HOST: '0.0.0.0', ASSENT_AUTH: 'on' })).toEqual([]);
    });

    it('keeps only the hash of a key', () => {
      const { access } = readConfiguration({ ASSENT_AUTH: 'on', ASSENT_API_KEYS: `root:admin=${key}` });
      expect(access?.keys).toEqual([
        { hash: expect.stringMatching(/^[0-9a-f]{64}$/), principal: 'root', role: 'admin', expiresAtMs: null },
      ]);
      expect(JSON.stringify(access)).not.toContain(key);
    });

    it.each([
      [{ ASSENT_API_KEYS: `root:admin=${key}` }, /requires ASSENT_AUTH=on/],
      [{ ASSENT_API_KEYS: `root:king=${key}`, ASSENT_AUTH: 'on' }, /an unknown role; the roles are/],
      [{ ASSENT_API_KEYS: `local:admin=${key}`, ASSENT_AUTH: 'on' }, /reserved for the audit log/],
      [{ ASSENT_API_KEYS: `Command-Line:admin=${key}`, ASSENT_AUTH: 'on' }, /reserved for the audit log/],
      [{ ASSENT_API_KEYS: 'root:admin=secret-text', ASSENT_AUTH: 'on' }, /An API key is assent_/],
      [{ ASSENT_API_KEYS: `a:admin=${key},a:viewer=${key}x`, ASSENT_AUTH: 'on' }, /gives "a" two roles/],
      [{ ASSENT_API_KEYS: `a:admin=${key},b:viewer=${key}`, ASSENT_AUTH: 'on' }, /gives "b" the key of another principal/],
      [
        { ASSENT_JWT_ISSUER: 'https://i', ASSENT_AUTH: 'on', ASSENT_JWT_JWKS_URL: 'https://i/keys' },
        /ASSENT_JWT_ISSUER requires ASSENT_JWT_AUDIENCE/,
      ],
      [{ ASSENT_JWT_ISSUER: 'https://i', ASSENT_AUTH: 'on', ASSENT_JWT_AUDIENCE: 'a' }, /requires either/],
      [{ ASSENT_JWT_AUDIENCE: 'a', ASSENT_AUTH: 'on' }, /ASSENT_JWT_ISSUER is required/],
      [{ ASSENT_JWT_ALGORITHM: 'HS256' }, /must be one of RS256/],
      [{ ASSENT_JWT_ALGORITHM: 'none' }, /must be one of RS256/],
      [
        { ASSENT_JWT_ISSUER: 'i', ASSENT_AUTH: 'on', ASSENT_JWT_AUDIENCE: 'a', ASSENT_JWT_PUBLIC_KEY_FILE: '/nowhere' },
        /is not a PEM file with a public key/,
      ],
      [{ ASSENT_WEBHOOK_ORIGINS: 'http://169.254.169.254' }, /which is not allowed/],
    ])('refuses %j', (environment, message) => {
      const problems = problemsOf(environment);
      expect(problems).toHaveLength(1);
      expect(problems[0]).toMatch(message);
      expect(problems[0]).not.toContain('secret-text');
    });
  });
});
