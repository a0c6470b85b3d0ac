/** The bars of sagas as code that wait or are large: the scenario `workflows`. */
import type { Bar } from './bar.js';

const STEPS = 10_000;

function writeBar(where: string, figure: string): Bar {
  return {
    what: `bytes that 200 steps of 60 KiB write ${where}, against their payloads`,
    wanted: '≤ 10',
    figures: [figure],
    isMet: ([ratio]) => ratio! <= 10,
    show: ([ratio]) => ratio!.toFixed(1),
  };
}

export const workflowBars: readonly Bar[] = [
  {
    what: 'time from sending a signal until the saga function has it, p99 at one node',
    wanted: '≤ 100 ms',
    figures: ['workflows.signal_p99_ms'],
    isMet: ([ms]) => ms! <= 100,
    show: ([ms]) => `${ms!.toFixed(1)} ms`,
  },
  {
    what: 'fan-out: steps that commit; steps that run before a rejection, and those left after it',
    wanted: '10,000; 10,000, 0',
    figures: ['workflows.fan_out.committed_steps', 'workflows.fan_out.aborted_steps', 'workflows.fan_out.steps_not_undone'],
    isMet: ([committed, aborted, left]) => committed === STEPS && aborted! >= STEPS && left === 0,
    show: ([committed, aborted, left]) => `${committed!.toLocaleString('en')}; ${aborted!.toLocaleString('en')}, ${left}`,
  },
  writeBar("to the server's log", 'workflows.large.log_ratio'),
  writeBar('to disk on SQLite', 'workflows.large.sqlite_ratio'),
];
