/** One coordinator of the cluster: a process from the build, under a name and on a port of its own. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';

const main = fileURLToPath(new URL('../../../apps/coordinator/src/main.js', import.meta.url));
const READY_WITHIN_MS = 60_000;

export interface NodeOptions {
  readonly name: string;
  readonly port: number;
  /** Where its keys and its log go. */
  readonly home: string;
  readonly databaseUrl: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export class CoordinatorNode extends LaunchedProcess {
  readonly name: string;
  readonly url: string;
  readonly logFile: string;

  constructor({ name, port, home, databaseUrl, environment }: NodeOptions) {
    const logFile = join(home, `${name}.log`);
    super(process.execPath, ['--enable-source-maps', main], {
      name,
      logFile,
      stdio: ['ignore', 'log', 'pipe'],
      // In a group of its own: Ctrl-C is for the cluster, which stops its nodes in order.
      detached: true,
      env: {
        ...environment,
        ASSENT_MODE: 'development',
        ASSENT_SHUTDOWN_DELAY_MS: '0',
        ASSENT_NODE_NAME: name,
        ASSENT_HTTP_PORT: String(port),
        ASSENT_DATABASE_URL: databaseUrl,
        ASSENT_KEYS_FILE: join(home, 'keys.json'),
      },
    });
    this.name = name;
    this.url = `http://127.0.0.1:${port}`;
    this.logFile = logFile;
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  /** Waits until it accepts transactions. Throws an error that says why it does not. */
  ready(): Promise<void> {
    return this.untilOk(`${this.url}/health/ready`, READY_WITHIN_MS);
  }
}
