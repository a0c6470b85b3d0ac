/** What all commands have in common, and that they offer what the REST API offers. */
import { durationInWords } from '@assent/protocol';
import type { Command } from 'commander';
import { runCommand } from '../../../../test/support/coordinator/run-command.js';
import { actionCatalogue, actionNames } from '../admin/actions/catalogue.js';
import { listQuery } from '../admin/search/list-query.js';
import { parseDuration } from './command.js';
import { actionCommands } from './commands/transactions.js';
import { createProgram } from './program.js';
import type { CoordinatorApi } from './rest/api.js';
import { filterOf } from './rest/list.js';
import { cleaned, safeJson } from './table.js';

const ignore = () => undefined;
const program = createProgram({ environment: {}, print: ignore, complain: ignore, isInteractive: false });

function pathsIn(command: Command, above: readonly string[] = []): readonly (readonly string[])[] {
  return command.commands.flatMap((member) => {
    const path = [...above, member.name()];
    return [path, ...pathsIn(member, path)];
  });
}

it.each(pathsIn(program).map((path) => path.join(' ')))('the help of "%s" has an example of it', async (path) => {
  const { code, lines } = await runCommand({}, ...path.split(' '), '--help');
  expect(code).toBe(0);
  const [, examples = ''] = lines.join('\n').split(/^Examples?:$/m);
  expect(examples).toContain(`assent ${path}`);
});

it('has a command for every operator action, with the same parameters', () => {
  expect(actionCommands.map(({ name }) => name).sort()).toEqual([...actionNames].sort());
  const parametersOf = (options: readonly (readonly [string, string])[]) => options.map(([flags]) => /^\W+(\w+)/.exec(flags)?.[1]);
  for (const { name, positional = [], required = [], optional = [] } of actionCommands) {
    const entry = actionCatalogue[name as keyof typeof actionCatalogue];
    expect([name, parametersOf([...positional.filter(([argument]) => argument.startsWith('<')), ...required])]).toEqual([
      name,
      entry.required,
    ]);
    expect(parametersOf([...positional, ...required, ...optional]).sort()).toEqual(Object.keys(entry.parameters).sort());
  }
});

it('filters by everything that the REST API filters by, and by age as the clock of the database shows it', async () => {
  const list = program.commands.find((command) => command.name() === 'list');
  const options = list?.options.map((option) => option.attributeName());
  expect(options).toEqual(expect.arrayContaining(Object.keys(listQuery)));
  const api = { get: async () => ({ body: { asOf: '2026-11-22T08:00:00Z' } }) } as unknown as CoordinatorApi;
  expect(await filterOf({ olderThan: '15m', status: 'active' }, api)).toEqual({ status: 'active', to: '2026-11-22T07:45:00.000Z' });
  await expect(filterOf({ olderThan: '15m', to: '2026-11-22' }, api)).rejects.toThrow('either --older-than or --to');
});

it('accepts its own name as first argument, as in "docker run assent assent dev"', async () => {
  expect(await runCommand({}, 'assent', 'dev', '--help')).toEqual(await runCommand({}, 'dev', '--help'));
});

it('reads and writes durations', () => {
  expect(['30s', '15m', '2h', '7d'].map(parseDuration)).toEqual([30_000, 900_000, 7_200_000, 604_800_000]);
  expect([12.4, 45_000, 900_000, 7_200_000, 604_800_000].map(durationInWords)).toEqual(['12 ms', '45 s', '15 min', '2 h', '7 d']);
  expect(() => parseDuration('soon')).toThrow('"soon" is not a duration');
});

it('shows no text that a terminal would obey', () => {
  const hostile = 'sold\u001b[2J\n\u202eout\u009b1m';
  expect(cleaned({ items: [{ message: hostile, count: 1, none: null }] })).toEqual({
    items: [{ message: 'sold [2J out 1m', count: 1, none: null }],
  });
  const json = safeJson(JSON.stringify({ hostile, big: 1 }).replace('1}', '12345678901234567890}'));
  expect(json).toMatch(/^[\x20-\x7e]+$/);
  expect(json).toContain('12345678901234567890');
  expect(JSON.parse(json)).toMatchObject({ hostile });
});
