/** The reference of the library's options is generated from their doc comments. `UPDATE_DOCS=1` rewrites it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { moduleOptions } from '../../libs/client/src/nest/module-options.js';
import { handlerOptions, outcomesOptions } from '../../libs/participant/src/features/consumers/index.js';
import { outboxOptions } from '../../libs/participant/src/service/outbox-options.js';
import { typeOrmParticipantOptions } from '../../libs/participant/src/service/settings.js';
import { sagaOptions } from '../../libs/saga/src/index.js';
import { libraryOptionsDocument } from './library-options.js';

const PAGE = 'docs/reference/library-options.md';
const document = libraryOptionsDocument();

it(`matches ${PAGE}`, () => {
  if (process.env.UPDATE_DOCS === '1') writeFileSync(PAGE, document);
  expect(readFileSync(PAGE, 'utf8')).toBe(document);
});

it.each([
  ['Participant options', typeOrmParticipantOptions],
  ['Client options', moduleOptions],
  ['Saga options', sagaOptions],
  ['Outbox options', outboxOptions],
  ['Event consumer options', { ...outcomesOptions, ...handlerOptions }],
])('lists under "%s" each option that the library reads', (heading, table) => {
  const section = document.split('\n## ').find((one) => one.startsWith(heading)) ?? '';
  const names = Object.entries(table).flatMap(([name, row]) => ('removed' in row ? [] : [name]));
  expect(names.filter((name) => !section.includes(`| \`${name}\` |`))).toEqual([]);
});
