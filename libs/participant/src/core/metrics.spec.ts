import { Registry } from 'prom-client';
import { DeliveryMetrics, OutcomeMetrics } from '../features/consumers/metrics.js';
import { OutboxMetrics } from '../features/outbox/message-rows.js';
import { withPromClient } from './metrics.js';

it('A scrape contains all other metrics while the database and NATS do not answer', async () => {
  const registry = new Registry();
  const hangs = () => new Promise<never>(() => undefined);
  const outbox = await withPromClient(new OutboxMetrics('shop', hangs));
  outbox.registerIn(registry);
  const sources = { deliveries: new DeliveryMetrics('shop'), waitingLetters: hangs, lagsMs: hangs };
  new OutcomeMetrics({ service: 'shop', ...sources }).registerIn(registry);
  const scrape = await registry.metrics();
  expect(scrape).toContain('assent_service_outbox_publish_lag_seconds_count{service="shop"} 0');
  expect(scrape).not.toMatch(/^assent_(service_outbox_rows|consumer_dead_letters|consumer_lag_seconds)\{/m);
});
