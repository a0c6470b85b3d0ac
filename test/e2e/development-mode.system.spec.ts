/** `assent dev` as a process in an empty folder: what it prints is enough for a first transaction. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { LIKE_WINDOWS } from '../support/windows.js';
import { send, type TestFolder, testFolder } from './support/coordinators.js';
import { abandonPlayground, develop, STARTS_WITHIN_MS } from './support/development.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

/** Crashes the playground after its commit. Its transaction commits when the process has been started again. */
async function survivesACrash(url: string): Promise<void> {
  const branches = [{ contract: 'playground.take', payload: { of: 'money', amount: 100, fault: 'crash' } }];
  const { body } = await send(url, 'POST', '/v1/transactions', { pattern: 'saga', branches });
  const status = async () => (await send(url, 'GET', `/v1/transactions/${body.gid}`)).body.status;
  await until('the transaction is committed', async () => (await status()) === 'committed', { withinMs: STARTS_WITHIN_MS });
}

describe('assent dev', () => {
  let folder: TestFolder;
  let shop: ScriptedParticipant;
  beforeEach(async () => {
    folder = testFolder();
    shop = await ScriptedParticipant.start();
  });
  afterEach(async () => {
    await shop.stop();
    folder.remove();
  });

  it('leaves no playground behind if it ends before that has started', async () => {
    expect(await abandonPlayground(folder, await freePort())).toBe(0);
  });

  it('prints the key of the participant and a request that works when it is pasted, and restarts the playground after a crash', async () => {
    const port = String(await freePort());
    // As on Windows, a process that kills itself ends without a signal.
    const running = develop(folder, ['--port', port, `shop=${shop.url}`], { NODE_OPTIONS: LIKE_WINDOWS });
    try {
      await until('it has started', () => running.output.includes('curl'), { withinMs: STARTS_WITHIN_MS });
      shop.key = /SHOP_KEY=(\S+)/.exec(running.output)?.[1] ?? '';
      const [request = ''] = /curl .*/.exec(running.output) ?? [];
      const { stdout } = await promisify(execFile)('sh', ['-c', request]);
      expect(JSON.parse(stdout)).toMatchObject({ pattern: 'tcc', decision: { kind: 'commit' } });
      await survivesACrash(`http://127.0.0.1:${port}`);
      const second = develop(folder, ['--port', port, `shop=${shop.url}`]);
      expect(await second.ended).toBe(1);
      expect(second.output).toBe(`assent: Port ${port} is in use. Stop the other process, or choose another port with --port.\n`);
    } finally {
      running.signal('SIGINT');
    }
    expect(await running.ended).toBe(0);
  });

  it('serves other machines in the container image, with a key, and says what goes wrong', async () => {
    const running = develop(folder, ['--port', '0', `shop=${shop.url}`], { ASSENT_CONTAINER: 'yes' });
    try {
      await until('it has started', () => running.output.includes('curl'), { withinMs: STARTS_WITHIN_MS });
      const [, url = ''] = /runs at (\S+)\./.exec(running.output) ?? [];
      expect(await send(url, 'GET', '/v1/transactions')).toMatchObject({ status: 401 });
      // The participant refuses the signature, because it has another key.
      const [request = ''] = /curl .*/.exec(running.output) ?? [];
      const { stdout } = await promisify(execFile)('sh', ['-c', request]);
      const { gid } = JSON.parse(stdout) as { gid: string };
      await until('the call is reported', () => running.output.includes(`${gid} retries try of shop.reserve at shop: `), {
        withinMs: STARTS_WITHIN_MS,
      });
      expect(running.output).toContain('write shop=http://host.docker.internal:');
      expect(readFileSync(join(folder.path, '.assent/.gitignore'), 'utf8')).toMatch(/^\*$/m);
    } finally {
      running.signal('SIGINT');
    }
    expect(await running.ended).toBe(0);
  });

  it('says in one line that it cannot write to its folder', async () => {
    writeFileSync(join(folder.path, '.assent'), 'a file');
    const refused = develop(folder, [`shop=${shop.url}`]);
    expect(await refused.ended).toBe(1);
    expect(refused.output).toMatch(/^assent: \S+\.assent is not a folder that you may write to .*\n$/);
  });
});
