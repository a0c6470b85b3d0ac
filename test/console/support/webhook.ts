/** A receiver for the webhooks of escalation rules. It accepts every message, and never responds at the path `/hangs`. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Webhook {
  readonly url: string;
  readonly stop: () => void;
}

export async function startWebhook(): Promise<Webhook> {
  const server = createServer(({ url }, response) => void (url !== '/hangs' && response.end()));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop: () => server.close().closeAllConnections(),
  };
}
