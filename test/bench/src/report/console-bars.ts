/** The budget of the operator console: the scenario `console`. */
import type { Bar } from './bar.js';

const inMs = (values: readonly number[]) => values.map((value) => `${value.toFixed(0)} ms`).join(', ');
const allAtMost = (most: number) => (values: readonly number[]) => values.every((value) => value <= most);

export const consoleBars: readonly Bar[] = [
  {
    what: 'overview (`GET /v1/now`), p95 on SQLite and on the server',
    wanted: '≤ 50 ms',
    figures: ['console.sqlite.now_p95_ms', 'console.server.now_p95_ms'],
    isMet: allAtMost(50),
    show: inMs,
  },
  {
    what: 'a page of the slowest view of transactions, p95 on SQLite and on the server',
    wanted: '≤ 50 ms',
    figures: ['console.sqlite.list_p95_ms', 'console.server.list_p95_ms'],
    isMet: allAtMost(50),
    show: inMs,
  },
  {
    what: 'CPU of the coordinator for twenty open consoles, on SQLite and on the server',
    wanted: '≤ 2 % of a core',
    figures: ['console.sqlite.core_share', 'console.server.core_share'],
    isMet: allAtMost(0.02),
    show: (values) => values.map((value) => `${(100 * value).toFixed(1)} %`).join(', '),
  },
  {
    what: 'first paint with an empty cache',
    wanted: '≤ 600 ms',
    figures: ['console.first_paint_ms'],
    isMet: allAtMost(600),
    show: inMs,
  },
  {
    what: 'the same with a processor that is four times slower',
    wanted: '≤ 1,200 ms',
    figures: ['console.first_paint_slow_ms'],
    isMet: allAtMost(1_200),
    show: inMs,
  },
  {
    what: 'frames while scrolling through 10,000 transactions: median, longest',
    wanted: '≤ 25 ms, ≤ 150 ms',
    figures: ['console.scroll_frame_p50_ms', 'console.scroll_frame_max_ms'],
    isMet: ([middle, longest]) => middle! <= 25 && longest! <= 150,
    show: inMs,
  },
  {
    what: 'the same: rows in the page, memory',
    wanted: '≤ 100, ≤ 60 MB',
    figures: ['console.rows_in_page', 'console.heap_mb'],
    isMet: ([rows, heap]) => rows! <= 100 && heap! <= 60,
    show: ([rows, heap]) => `${rows}, ${heap!.toFixed(0)} MB`,
  },
  {
    what: 'drawing a transaction of 200 branches with 1,000 failed calls',
    wanted: '≤ 300 ms',
    figures: ['console.large_transaction_ms'],
    isMet: allAtMost(300),
    show: inMs,
  },
];
