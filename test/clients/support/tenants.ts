/** Runs services of `tenants.mjs` in a process of their own. */
import { KEY } from '../../../libs/participant/test/support/running-service.js';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';

/** The services whose middleware gives each of the coordinator's requests a context. */
export const WITH_CONTEXT = ['Nest on Fastify with nestjs-cls', 'Express with enterWith', 'Hono with contextStorage'];

export class Tenants extends LaunchedProcess {
  readonly urls: Record<string, string> = {};
  readonly warnings: string[] = [];

  constructor(services: readonly string[], node = process.execPath, flags: readonly string[] = []) {
    const env = { ...process.env, TENANTS_KEY: KEY };
    super(node, [...flags, 'test/clients/tenants.mjs', ...services], { name: 'tenants', env, stdio: ['ignore', 'log', 'log', 'ipc'] });
    this.child.on('message', ({ urls, warning }: { readonly urls?: object; readonly warning?: string }) => {
      Object.assign(this.urls, urls);
      if (warning?.includes('"batches"')) this.warnings.push(warning);
    });
  }

  listening(): Promise<void> {
    return this.until(() => Object.keys(this.urls).length > 0);
  }
}
