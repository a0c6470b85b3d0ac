/** A coordinator as a process of its own, for what only a process can show: signals, exit codes, a kill -9. */
import { join } from 'node:path';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';
import { main } from './built.js';
import { type Answer, databaseOf, send, type TestFolder } from './coordinators.js';

export class CoordinatorProcess extends LaunchedProcess {
  private constructor(
    env: NodeJS.ProcessEnv,
    readonly url: string,
  ) {
    super(process.execPath, [main], { name: 'the coordinator', env });
  }

  /** Starts it with its state in `folder`; returns before it listens. */
  static spawn(folder: TestFolder, port: number, environment: Readonly<Record<string, string>>): CoordinatorProcess {
    const env = {
      PATH: process.env.PATH ?? '',
      ASSENT_MODE: 'development',
      ASSENT_HTTP_PORT: String(port),
      ASSENT_DATABASE_URL: databaseOf(folder),
      ASSENT_KEYS_FILE: join(folder.path, 'keys.json'),
      ASSENT_NODE_NAME: 'e2e',
      ASSENT_SHUTDOWN_DELAY_MS: '0',
      ...environment,
    };
    return new CoordinatorProcess(env, `http://127.0.0.1:${port}`);
  }

  get(path: string): Promise<Answer> {
    return send(this.url, 'GET', path);
  }

  post(path: string, body: unknown): Promise<Answer> {
    return send(this.url, 'POST', path, body);
  }

  /** Waits until it accepts transactions; fails with what it complained of when it ends before. */
  ready(): Promise<void> {
    return this.untilOk(`${this.url}/health/ready`);
  }
}
