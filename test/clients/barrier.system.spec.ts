/** The barrier's suite for every shipped adapter on both databases, with the HTTP servers in rotation. Only the full matrix repeats one. */
import { barrierSuite } from '../../libs/participant/test/support/barrier-suite.js';
import { openOn } from '../../libs/participant/test/support/data-sources.js';
import { describeOn, inMatrix } from '../support/databases.js';
import { adapters, drivers } from './support/adapters.js';
import { httpServers, runTheatre } from './support/theatre.js';

const servers = Object.keys(httpServers) as (keyof typeof httpServers)[];

for (const [index, stack] of [...adapters, ...drivers].entries()) {
  const server = servers[index % servers.length] ?? 'node:http';
  const choice = index < servers.length ? stack.server : inMatrix(stack.server);
  describeOn(choice, `a branch with ${stack.name} behind ${server}`, () =>
    barrierSuite(openOn(stack.server), {
      start: (open) => runTheatre(stack, server, open),
      busy: { status: 425, body: { code: 'still_running' } },
    }),
  );
}
