/**
 * A participant that does nothing, in a process of its own, so that only the cost of the coordinator is left. It responds at `/dtm/` as
 * other coordinators expect. Its argument is its port. Its parent may ask how many calls there were.
 */
import { createServer, type ServerResponse } from 'node:http';

let calls = 0;

function answerCall(url: string, response: ServerResponse): void {
  if (url.startsWith('/dtm/')) response.writeHead(200, { 'content-type': 'application/json' }).end('{"dtm_result":"SUCCESS"}');
  else response.writeHead(204).end();
}

const server = createServer((request, response) => {
  calls += 1;
  request.resume().on('end', () => answerCall(request.url as string, response));
});
server.keepAliveTimeout = 60_000;
server.listen(Number(process.argv[2]), '127.0.0.1', () => process.send?.('listening'));
process.on('message', () => process.send?.({ calls }));
process.on('disconnect', () => process.exit(0));
