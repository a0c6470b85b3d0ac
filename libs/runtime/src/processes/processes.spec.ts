import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LaunchedProcess, type LaunchOptions } from './index.js';

const shell = (script: string, options: Partial<LaunchOptions> = {}) =>
  new LaunchedProcess('sh', ['-c', script], { name: 'shop', ...options });
const never = () => false;

describe('a launched process', () => {
  it('keeps both outputs, and reports its exit code', async () => {
    const shop = shell('echo open; echo closed >&2; exit 3');
    expect(await shop.ended).toBe(3);
    expect([shop.stdout, shop.stderr, shop.isRunning]).toEqual(['open\n', 'closed\n', false]);
  });

  it('is not waited for once it has ended, and the error quotes its log', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'assent-launch-'));
    const logFile = join(folder, 'shop.log');
    const shop = shell('echo the port is in use >&2; exit 1', { logFile });
    await expect(shop.until(never)).rejects.toThrow('shop ended before it was ready: the port is in use (exit 1)');
    expect(readFileSync(logFile, 'utf8')).toBe('the port is in use\n');
    rmSync(folder, { recursive: true });
  });

  it('says that its program is missing', async () => {
    const missing = new LaunchedProcess('/no/such/program', [], { name: 'shop' });
    await expect(missing.until(never)).rejects.toThrow('spawn /no/such/program ENOENT');
    await missing.stop();
  });

  it('is waited for only as long as allowed, and the error names the last failure of the check', async () => {
    const shop = shell('exec sleep 1000');
    const refused = () => Promise.reject(new Error('refused'));
    await expect(shop.until(refused, 0)).rejects.toThrow('shop was not ready within 0 s: no output (Error: refused)');
    expect(await shop.stop()).toBe('SIGTERM');
  });

  it('stops although it is paused', async () => {
    const shop = shell('exec sleep 1000');
    shop.signal('SIGSTOP');
    expect(await shop.stop()).toBe('SIGTERM');
  });

  it('stops on Windows, where Node throws for a signal that the system lacks', async () => {
    const shop = shell('exec sleep 1000');
    const kill = shop.child.kill.bind(shop.child);
    shop.child.kill = (signal) => {
      if (signal === 'SIGCONT') throw new TypeError('Unknown signal: SIGCONT');
      return kill(signal);
    };
    const { platform } = process;
    Object.defineProperty(process, 'platform', { value: 'win32' });
    const stopped = shop.stop();
    Object.defineProperty(process, 'platform', { value: platform });
    expect(await stopped).toBe('SIGTERM');
  });

  it('is killed if it ignores the request to stop', async () => {
    const shop = shell('trap "" TERM; echo open; exec sleep 1000');
    await shop.until(() => shop.stdout !== '');
    expect(await shop.stop('SIGTERM', 1)).toBe('SIGKILL');
  });

  it('is killed when this process exits, and leaves no listener behind', async () => {
    const before = process.listeners('exit');
    const shop = shell('exec sleep 1000');
    for (const listener of process.listeners('exit')) if (!before.includes(listener)) listener(0);
    expect(await shop.ended).toBe('SIGKILL');
    expect(process.listeners('exit')).toEqual(before);
  });
});
