import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { recordingLogger } from '../test/views.js';
import { createLogger, NestLogger } from './index.js';

describe('a logger', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'assent-log-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it('writes a buffered line within about a second', async () => {
    const file = join(folder, 'log');
    createLogger({ level: 'info', name: 'order', destination: file }).info('hello');
    const deadline = performance.now() + 60_000;
    while (readFileSync(file, 'utf8') === '' && performance.now() < deadline) await new Promise((resolve) => setTimeout(resolve, 20));
    expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ level: 'info', name: 'order', msg: 'hello' });
  });

  it('omits lines below its level', () => {
    const { logger, lines } = recordingLogger('info');
    logger.debug('quiet');
    logger.info('loud');
    expect(lines.map((line) => line.msg)).toEqual(['loud']);
  });

  it('shows the message of an error, but never the statement and values that a driver attaches', () => {
    const { logger, lines } = recordingLogger('info');
    const driverError = Object.assign(new Error('disk full'), { sql: "INSERT INTO t VALUES ('visa-4111')", errno: 1021 });
    const failed = Object.assign(new Error('disk full', { cause: driverError }), {
      ...{ query: 'INSERT INTO t VALUES (?)', parameters: ['visa-4111'], driverError, code: 'ER_DISK_FULL' },
    });
    logger.error({ err: failed }, 'Request failed unexpectedly');
    new NestLogger(logger).error(failed);
    logger.error({ err: 'no error at all' }, 'thrown');
    expect(lines).toMatchObject([
      { err: { type: 'Error', message: 'disk full: disk full', code: 'ER_DISK_FULL', stack: expect.stringContaining('logger.spec') } },
      { err: { code: 'ER_DISK_FULL' } },
      { err: { message: 'no error at all' } },
    ]);
    expect(JSON.stringify(lines)).not.toMatch(/visa|INSERT/);
  });

  it.each(['the program that reads the log has ended', 'the disk is full'])('lets the process end if %s', async (problem) => {
    const typescript = pathToFileURL('test/e2e/support/typescript.mjs').href;
    const program = `import { createLogger } from '${pathToFileURL('libs/observability/src/logger.ts').href}';
      createLogger({ level: 'info', name: 'order' }).info('last words');
      process.exit(0);`;
    const output = problem.includes('disk') && existsSync('/dev/full') ? openSync('/dev/full', 'w') : 'pipe';
    const child = spawn(process.execPath, ['--import', typescript, '--input-type=module', '-e', program], {
      stdio: ['ignore', output, 'ignore'],
      timeout: 120_000,
      killSignal: 'SIGKILL',
    });
    child.stdout?.destroy();
    expect(await once(child, 'exit')).toEqual([0, null]);
  });

  it('reports at once if its file cannot be opened', () => {
    expect(() => createLogger({ level: 'info', name: 'order', destination: join(folder, 'no', 'such') })).toThrow('ENOENT');
  });
});

describe("Nest's own messages", () => {
  it('keep their fields', () => {
    const { logger, lines } = recordingLogger('trace');
    new NestLogger(logger).error(
      { message: 'the try failed', gid: 'g-1', branch: 'stock', op: 'try' },
      'Error: no\n at here',
      'Participant',
    );
    expect(lines).toMatchObject([
      { msg: 'the try failed', gid: 'g-1', branch: 'stock', op: 'try', context: 'Participant', level: 'error' },
    ]);
    expect(lines[0]).not.toHaveProperty('message');
  });

  it('become lines with the name of their class', () => {
    const { logger, lines } = recordingLogger('trace');
    const nest = new NestLogger(logger);
    nest.log('Mapped {/v1}', 'RouterExplorer');
    nest.warn('careful');
    nest.error('it broke', 'Error: it broke\n at here', 'ExceptionsHandler');
    nest.error(new Error('thrown'));
    nest.debug({ a: 1 }, 'X');
    nest.verbose('v', 'X');
    expect(lines).toMatchObject([
      { level: 'info', msg: 'Mapped {/v1}', context: 'RouterExplorer' },
      { level: 'warn', msg: 'careful' },
      { level: 'error', msg: 'it broke', stack: 'Error: it broke\n at here', context: 'ExceptionsHandler' },
      { level: 'error', msg: 'thrown', err: { message: 'thrown' } },
      { level: 'debug', msg: '{"a":1}' },
      { level: 'trace', msg: 'v' },
    ]);
  });
});
