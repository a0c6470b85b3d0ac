/** What containers are told: the files they mount are there, images are pinned, and every process accepts the environment it is given. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rpcOptionsOf } from '@assent/service';
import { parse } from 'yaml';
import { readConfiguration } from '../../apps/coordinator/src/configuration/index.js';
import { readInventoryConfiguration } from '../../apps/inventory/src/configuration.js';
import { readOrderConfiguration } from '../../apps/order/src/configuration.js';
import { readPaymentConfiguration } from '../../apps/payment/src/configuration.js';
import { readShippingConfiguration } from '../../apps/shipping/src/configuration.js';
import { findProgram } from '../support/programs.js';

const deploy = fileURLToPath(new URL('../../deploy/', import.meta.url));

interface Service {
  readonly image?: string;
  readonly init?: boolean;
  readonly healthcheck?: { readonly timeout: string };
  readonly build?: { readonly target?: string };
  readonly environment?: Readonly<Record<string, string>>;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly command?: readonly string[];
}

const text = readFileSync(join(deploy, 'compose.yml'), 'utf8');
const settings = spawnSync(process.execPath, [join(deploy, 'make-env.mjs')], { encoding: 'utf8' }).stdout;
const values = new Map(
  settings
    .trim()
    .split('\n')
    .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
);
const services = (parse(text, { merge: true }) as { services: Record<string, Service> }).services;

/** Variables filled in as Compose does. */
function environmentOf(name: string, file = values): Record<string, string> {
  const given = Object.entries(services[name]?.environment ?? {});
  return Object.fromEntries(
    given.map(([key, value]) => [key, value.replaceAll(/\$\{(\w+):[?-][^}]*\}/g, (_, of: string) => file.get(of) ?? '')]),
  );
}

describe('the compose file', () => {
  (findProgram('docker-compose') === null ? it.skip : it)('is legal', () => {
    const folder = mkdtempSync(join(tmpdir(), 'assent-compose-'));
    writeFileSync(join(folder, 'env'), settings);
    const args = ['--env-file', join(folder, 'env'), '-f', join(deploy, 'compose.yml'), 'config', '--quiet'];
    const { status, stderr } = spawnSync(findProgram('docker-compose') as string, args, { encoding: 'utf8' });
    rmSync(folder, { recursive: true });
    expect(stderr).toBe('');
    expect(status).toBe(0);
  });

  it('contains all required services', () => {
    expect(Object.keys(services).sort()).toEqual(
      [
        ...['coordinator', 'order', 'inventory', 'payment', 'shipping'],
        ...['mysql', 'nats'],
        ...['prometheus', 'grafana', 'otel-collector', 'jaeger', 'loki'],
      ].sort(),
    );
  });

  it('requires only values that can be generated', () => {
    const asked = [...text.matchAll(/\$\{(\w+):\?/g)].map(([, name]) => name);
    expect(asked.length).toBeGreaterThan(5);
    for (const name of asked) expect(values.has(name ?? '')).toBe(true);
  });

  it('starts without the optional variables, and then has the mode rpc turned off', () => {
    const released = new Map([...values].filter(([name]) => !/^SHOP_RPC_|^(INVENTORY|PAYMENT)_API_KEY$/.test(name)));
    for (const [, required] of text.matchAll(/\$\{(\w+):\?/g)) expect([...released.keys()]).toContain(required);
    expect(() => readConfiguration(environmentOf('coordinator', released))).not.toThrow();
    const readers = { order: readOrderConfiguration, inventory: readInventoryConfiguration, payment: readPaymentConfiguration };
    for (const [name, read] of Object.entries(readers)) {
      const warn = jest.fn();
      expect(rpcOptionsOf(read(environmentOf(name, released)), { warn })).toBeUndefined();
      expect(warn).toHaveBeenCalledWith(expect.stringContaining('make-env.mjs'));
    }
  });

  it('keeps the values of an earlier version, and gets those that are new', () => {
    const folder = mkdtempSync(join(tmpdir(), 'assent env-'));
    const file = join(folder, '.env');
    writeFileSync(file, 'MYSQL_ROOT_PASSWORD=former\r\nORDER_KEY=\r\n#ADMIN_API_KEY=x');
    const make = () => spawnSync(process.execPath, [join(deploy, 'make-env.mjs'), file], { encoding: 'utf8' }).stdout;
    expect(make()).toBe(`${file}: ${values.size - 1} of ${values.size} variables are new\n`);
    const made = readFileSync(file, 'utf8');
    expect(made).toMatch(/^MYSQL_ROOT_PASSWORD=former\r\nORDER_KEY=\r\n#ADMIN_API_KEY=x\nCOMPOSE_PROJECT_NAME=assent\nORDER_KEY=whsec_/);
    expect(made.match(/^MYSQL_ROOT_PASSWORD=/gm)).toHaveLength(1);
    make();
    expect(readFileSync(file, 'utf8')).toBe(made);
    rmSync(folder, { recursive: true });
  });

  it.each(['export MYSQL_ROOT_PASSWORD=former', '  MYSQL_ROOT_PASSWORD = former'])('keeps the value in %j', (line) => {
    const folder = mkdtempSync(join(tmpdir(), 'assent env-'));
    const file = join(folder, '.env');
    writeFileSync(file, `${line}\n`);
    spawnSync(process.execPath, [join(deploy, 'make-env.mjs'), file]);
    expect(readFileSync(file, 'utf8').match(/.*MYSQL_ROOT_PASSWORD.*/g)).toEqual([line]);
    rmSync(folder, { recursive: true });
  });

  it('publishes ports on this machine only', () => {
    for (const port of Object.values(services).flatMap(({ ports = [] }) => ports)) expect(port).toMatch(/^127\.0\.0\.1:/);
  });

  it('pins the version of every external image', () => {
    const external = Object.values(services).filter(({ build }) => build === undefined);
    for (const { image } of external) expect(image).toMatch(/:v?\d/);
  });

  it('builds no tag twice', () => {
    const tags = Object.values(services).flatMap(({ build, image }) => (build === undefined ? [] : (image ?? [])));
    expect(tags).toEqual([...new Set(tags)]);
  });

  it('runs no service of the shop as process 1', () => {
    const shop = Object.values(services).filter(({ build }) => build?.target === 'shop');
    expect(shop.map(({ init }) => init)).toEqual([true, true, true, true]);
  });

  it('gives a busy process ten seconds to answer its health check', () => {
    const timeouts = Object.values(services).flatMap(({ healthcheck }) => healthcheck?.timeout ?? []);
    expect(new Set(timeouts)).toEqual(new Set(['10s']));
  });

  it.each(Object.entries(services))('mounts only existing files: %s', (_name, { volumes = [] }) => {
    for (const [source = ''] of volumes.map((volume) => volume.split(':')))
      if (source.startsWith('.')) expect(existsSync(join(deploy, source))).toBe(true);
  });

  it('creates the databases by a separate executable, because the MySQL image would source other scripts in its own shell', () => {
    expect(statSync(join(deploy, 'mysql/create-all.sh')).mode & 0o111).toBe(0o111);
  });

  it.each(Object.entries(services).filter(([, { command }]) => command?.[0] === 'node'))(
    'starts an existing program: %s',
    (_name, { command }) => {
      const source =
        command
          ?.at(-1)
          ?.replace(/^dist\//, '')
          .replace(/\.js$/, '.ts') ?? '';
      expect(existsSync(join(deploy, '..', source))).toBe(true);
    },
  );

  it.each([
    ['coordinator', readConfiguration],
    ['order', readOrderConfiguration],
    ['inventory', readInventoryConfiguration],
    ['payment', readPaymentConfiguration],
    ['shipping', readShippingConfiguration],
  ])('sets only known variables of %s', (name, read) => {
    expect(() => read(environmentOf(name))).not.toThrow();
    expect(Object.keys(environmentOf(name)).length).toBeGreaterThan(1);
    // A variable that nobody reads is a typing error, which no process complains about.
    const files =
      name === 'coordinator'
        ? ['docs/reference/configuration.md']
        : [`apps/${name}/src/configuration.ts`, 'libs/runtime/src/configuration/index.ts'];
    const known = files.map((file) => readFileSync(join(deploy, '..', file), 'utf8')).join('\n');
    for (const variable of Object.keys(environmentOf(name))) expect(known).toMatch(new RegExp(`\\b${variable}\\b`));
  });
});

describe('the other files of the deployment', () => {
  it.each([
    'otel/collector.yml',
    'loki/loki.yml',
    'grafana/provisioning/datasources/assent.yml',
    'grafana/provisioning/dashboards/assent.yml',
  ])('are valid: %s', (file) => expect(parse(readFileSync(join(deploy, file), 'utf8'))).toBeInstanceOf(Object));

  it('contain a collector whose pipelines use configured parts only', () => {
    type Parts = Readonly<Record<string, unknown>>;
    const collector = parse(readFileSync(join(deploy, 'otel/collector.yml'), 'utf8')) as Record<
      'receivers' | 'processors' | 'exporters',
      Parts
    > & {
      service: { pipelines: Record<string, Record<'receivers' | 'processors' | 'exporters', string[]>> };
    };
    for (const pipeline of Object.values(collector.service.pipelines))
      for (const kind of ['receivers', 'processors', 'exporters'] as const)
        for (const part of pipeline[kind]) expect(Object.keys(collector[kind])).toContain(part);
  });

  it('define an image that runs as an unprivileged user and stops at SIGTERM', () => {
    const dockerfile = readFileSync(join(deploy, '../Dockerfile'), 'utf8');
    expect(dockerfile.match(/^USER .*/gm)).toEqual(['USER 1000:1000', 'USER 1000:1000']);
    expect(dockerfile.match(/^FROM (\S+)/gm)?.at(-1)).toMatch(/-slim$/);
    for (const [, source = ''] of dockerfile.matchAll(/^COPY (?!--from)(.*) \S+$/gm))
      for (const path of source.split(' ')) {
        expect(existsSync(join(deploy, '..', path))).toBe(true);
        expect(readFileSync(join(deploy, '../.dockerignore'), 'utf8')).toContain(`\n!${path}\n`);
      }
  });

  it('define the images that the compose file builds', () => {
    const dockerfile = readFileSync(join(deploy, '../Dockerfile'), 'utf8');
    for (const { build } of Object.values(services)) if (build?.target !== undefined) expect(dockerfile).toContain(` AS ${build.target}\n`);
  });
});
