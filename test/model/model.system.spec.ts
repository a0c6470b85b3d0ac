/** Explores every order of events for two and three branches. See `explore.ts`. */
import { imageOf, load, planFor, step } from '@assent/protocol';
import { describeInMatrix, itInMatrix } from '../support/databases.js';
import { type Exploration, explore } from './explore.js';
import { mutants } from './mutants.js';
import { scenarios } from './scenarios.js';
import type { Machine } from './world.js';

const machine: Machine = { step, planFor, imageOf, load };
const counts: string[] = [];

/** These take most of the time, and combine what smaller scenarios explore separately. */
const LARGEST = [
  'code: two steps at once, then a third',
  'code: two steps, some of it pending, paused at any time',
  'code: a refused step is replaced by another',
  'journal: a step times out, and a second provider is the pivot',
  'journal: a step between two others runs out of attempts',
  'journal: a timeout, calls that never leave, flushes that take time',
  'journal: a child that may time out, and a pivot',
  'journal: a function that responds with anything',
  'tries: the loser of a race is cancelled or kept',
  'a saga of two steps, paused at any time',
  'a saga of three steps',
  'a TCC of both kinds',
];

function storyOf({ broken, stuck }: Exploration): string {
  return [...broken, ...stuck.map((story) => `no end can be reached from here:\n${story}`)].join('\n\n');
}

describe('every order of events', () => {
  afterAll(() => {
    console.info(counts.join('\n'));
  });

  for (const scenario of scenarios) {
    (LARGEST.includes(scenario.name) ? itInMatrix : it)(`keeps the promises and can always end: ${scenario.name}`, () => {
      const found = explore(machine, scenario);
      counts.push(`${scenario.name}: ${found.worlds} worlds, ${found.moves} moves, ${found.ends} ends`);
      expect(storyOf(found)).toBe('');
      expect(found.ends).toBeGreaterThan(0);
    });
  }
});

describeInMatrix('the exploration detects a state machine in which', () => {
  for (const mutant of mutants) {
    it(mutant.breaks, () => {
      const scenario = scenarios.find(({ name }) => name === mutant.scenario)!;
      expect(storyOf(explore(mutant.machine, scenario))).not.toBe('');
    });
  }
});
