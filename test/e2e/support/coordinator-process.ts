import { AppProcess, coordinatorVariables } from '../../support/app-process.js';
import { main } from './built.js';
import { type Answer, databaseOf, send, type TestFolder } from './coordinators.js';

export class CoordinatorProcess extends AppProcess {
  /** Starts it with its state in `folder`; returns before it listens. */
  static spawn(folder: TestFolder, port: number, environment: Readonly<Record<string, string>>): CoordinatorProcess {
    const variables = coordinatorVariables({ name: 'e2e', port, databaseUrl: databaseOf(folder), home: folder.path });
    const env = { PATH: process.env.PATH ?? '', ...variables, ...environment };
    return new CoordinatorProcess({ name: 'the coordinator', main, url: `http://127.0.0.1:${port}`, env });
  }

  get(path: string): Promise<Answer> {
    return send(this.url, 'GET', path);
  }

  post(path: string, body: unknown): Promise<Answer> {
    return send(this.url, 'POST', path, body);
  }
}
