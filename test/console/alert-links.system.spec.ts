/** The links in the alerts of Prometheus to the list of transactions. */
import { readFileSync } from 'node:fs';
import { queryOf, viewOf } from '../../apps/console/src/screens/transactions/views.js';

const LINK = /assent_console \}\}\/transactions\?([^']+)'/g;
const TODAY = '2026-12-03T02:31:00Z';

it('lead to views of the list, in which the oldest transactions come first', () => {
  const links = [...readFileSync('deploy/prometheus/alerts.yml', 'utf8').matchAll(LINK)].map(([, link = '']) => {
    const address = new URLSearchParams(link.replace('{{ $labels.participant }}', 'payment'));
    return [viewOf(address), queryOf(address, TODAY, 'utc').toString()];
  });
  expect(links).toEqual([
    ['waiting', 'attention=parked&participant=payment&order=oldest'],
    ['waiting', 'attention=mixed&order=oldest'],
    ['running', 'status=active%2Ccommitting%2Caborting&order=oldest'],
  ]);
});
