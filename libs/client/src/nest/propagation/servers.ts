/** Makes up for the effects that our interceptors have on the servers of an application's messages and events. */
import { probeFilterHandling, watchRpcServers } from '@assent/runtime/nest-internals';
import type { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { rpcTargetsIn } from './controllers.js';
import { isCustomServer, subscribeFor } from './custom-servers.js';
import { beginFollowingErrors } from './direct-errors.js';
import { adaptFilters, flattenReplies } from './filters.js';

export async function prepareServers(config: ApplicationConfig, modules: ModulesContainer): Promise<void> {
  if (rpcTargetsIn(modules).length === 0) return;
  const handling = await probeFilterHandling();
  let hasAdaptedFilters = !handling.resolvesResults;
  if (hasAdaptedFilters) adaptFilters(config, modules, handling);
  await watchRpcServers(modules, (server) => {
    // The last of these wrappers is the innermost.
    if (isCustomServer(server)) {
      if (!hasAdaptedFilters) adaptFilters(config, modules, handling);
      hasAdaptedFilters = true;
      beginFollowingErrors();
      subscribeFor(server);
    }
    if (!handling.resolvesResults) flattenReplies(server);
  });
}
