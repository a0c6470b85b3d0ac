/** Command-line output that is specific to sagas as code: their part of `assent show`, and `assent history`. */
import { memberText } from '@assent/protocol';
import type { timelineSchema } from '../../admin/timeline/timeline.feature.js';
import type { transactionSchema } from '../../rest/api/response-schemas.js';
import type { BodyOf, ResponseOf } from '../../rest/api/schemas.js';
import type { Terminal } from '../command.js';
import { printTable } from '../table.js';
import { CoordinatorApi, type RestOptions } from './api.js';

type Transaction = BodyOf<typeof transactionSchema>;
type Code = NonNullable<Transaction['code']>;

/** Prints one JSON object for `replaySaga`. It contains payloads, so the audit log records the request. */
export async function printHistory(terminal: Terminal, gid: string, options: RestOptions & { readonly reason: string }): Promise<void> {
  const api = await CoordinatorApi.of(terminal, options);
  const path = `/v1/transactions/${encodeURIComponent(gid)}`;
  const { code, createdAt, status } = (await api.get(path)).body as Transaction;
  if (code === undefined) throw new Error(`Transaction ${gid} is not a saga as code, or retention has deleted its history.`);
  const { json } = await api.postOnce(`${path}/payloads`, { branch: '_initiator', reason: options.reason }, {});
  // Inserted as text, so that large numbers keep their digits.
  const history = memberText(json, 'history');
  if (history === undefined) throw new Error(`The coordinator has sent no history of ${gid}.`);
  terminal.print(`${JSON.stringify({ gid, saga: code.contract, begunAt: createdAt, status }).slice(0, -1)},"history":${history}}`);
}

/** Prints the parent, the progress, the values, sleeps and waits, and the signals. Values and payloads are left to `assent history`. */
export function printCode(terminal: Terminal, tx: Transaction): void {
  const { code, progress, continuedAs, chain, waitsFor = [], unreadSignals = [] } = tx;
  if (code === undefined) return;
  const { parent, notes = [], signals = [] } = code;
  const facts = [
    parent && `Step "${parent.step}" of ${parent.gid}${parent.held ? ', held until that saga decides' : ''}`,
    chain && `Saga ${chain.number} of the chain ${chain.first}`,
    continuedAs && `Continued as ${code.latest ?? continuedAs}, which receives the signals and actions for this saga`,
    code.version && `Needs version ${code.version} of its function, or a later one`,
    progress !== undefined && `Progress: ${JSON.stringify(progress)}`,
    ...waitsFor.map(({ kind, id, reason }) => kind === 'held' && `Held back: ${id}: ${reason}`),
  ].filter((fact) => typeof fact === 'string');
  if (facts.length > 0) for (const line of ['', ...facts]) terminal.print(line);
  printSection(
    terminal,
    ['NAMED', 'KIND', 'STATE', 'UNTIL'],
    notes.map((note) => noteRow(note, tx)),
  );
  const others = continuedAs === undefined ? 'yes' : 'yes, or passed on';
  const rows = signals.map(({ id, name, by, at }) => [name, id, by, at, unreadSignals.some((unread) => unread.id === id) ? 'no' : others]);
  printSection(terminal, ['SIGNAL', 'ID', 'FROM', 'AT', 'READ'], rows);
}

/** Prints the root of a child saga, and the most urgent problems of a saga's descendants. */
export function printFamily(terminal: Terminal, { root, summary }: Pick<ResponseOf<typeof timelineSchema>, 'root' | 'summary'>): void {
  if (root !== undefined) terminal.print(`Belongs to ${root.gid}${root.key === null ? '' : `, key ${root.key}`}`);
  const rows = summary.waits.flatMap(({ child, kind, title, message }) =>
    child === undefined ? [] : [[child.path.join('/'), child.gid, kind, title === undefined ? message : `${title} (${message})`]],
  );
  printSection(terminal, ['CHILD SAGA', 'GID', 'STATE', 'CAUSE'], rows);
}

function noteRow({ id, kind, state, signal, step, until = '' }: NonNullable<Code['notes']>[number], { branches }: Transaction): string[] {
  const isTry = branches.some((branch) => branch.id === step && branch.kind === 'tcc');
  const kinds = { value: 'value', sleep: 'sleep', signal: `wait for ${signal}`, undo: `${isTry ? 'cancel' : 'undo'} of ${step}` };
  return [id, kinds[kind], kind === 'value' ? 'recorded' : state.replace('_', ' '), until];
}

function printSection(terminal: Terminal, columns: readonly string[], rows: readonly (readonly string[])[]): void {
  if (rows.length === 0) return;
  terminal.print('');
  printTable(terminal, columns, rows, '');
}
