import { type OpenedStore, RefusedEventEntity } from '@assent/store';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { emptyStore, type Ground } from '../../../../../test/support/empty-store.js';
import { auditEntry, searchAudit } from '../../rest/audit-log.js';
import { type EventAction, RefusedEvents } from './events.feature.js';

const START = { gid: '', version: 0 };
/** The relay offers events again a minute after their last attempt. */
const MINUTE_MS = 60_000;

let opened: OpenedStore;
let refused: RefusedEvents;

async function open(ground: Ground): Promise<void> {
  opened = await emptyStore(ground);
  refused = new RefusedEvents(opened.dataSource);
  const createdAtMs = Date.now();
  const event = { name: 'checkout', status: 'active', body: '{}', createdAtMs, cause: 'too large', triedAtMs: createdAtMs } as const;
  const keys = ['a:1', 'a:2', 'a:4', 'b:1'].map((id) => ({ gid: id.slice(0, 1), version: Number(id.slice(2)) }));
  await opened.dataSource.getRepository(RefusedEventEntity).insert(keys.map((key) => ({ ...event, ...key })));
}

const listed = async () => (await refused.list(START, 10)).map(({ id }) => id);
/** What the relay offers at its next pass. */
const due = async () => (await opened.outbox.readRefused(Date.now() - MINUTE_MS, 10)).map(({ gid, version }) => `${gid}:${version}`);
const change = (action: EventAction, gid: string, version: number) =>
  refused.change(
    action,
    { gid, version },
    {
      ...auditEntry('ann', action, gid, 'limit raised', { outcome: 'done', version }),
      atMs: 1,
    },
  );
const audited = async () => (await searchAudit(opened.dataSource, { limit: 10 })).rows.map(({ action, gid }) => `${action} ${gid}`);

function behaviour(ground: Ground): void {
  beforeEach(() => open(ground));

  it('are listed in pages, with those that wait behind another', async () => {
    const first = await refused.list(START, 2);
    expect(first).toMatchObject([
      { id: 'a:1', cause: 'too large', isBehind: false },
      { id: 'a:2', isBehind: true },
    ]);
    expect(first[0]).not.toHaveProperty('body');
    expect(await refused.list({ gid: 'a', version: 2 }, 2)).toMatchObject([
      { id: 'a:4', isBehind: true },
      { id: 'b:1', isBehind: false },
    ]);
  });

  it('are due after a retry, the oldest of the transaction first', async () => {
    expect(await due()).toEqual([]);
    expect(await change('event-retry', 'a', 2)).toBe('done');
    expect(await due()).toEqual(['a:1']);
    expect(await refused.list(START, 1)).toMatchObject([{ triedAtMs: null }]);
    expect(await change('event-retry', 'a', 2)).toBe('repeated');
    expect(await audited()).toEqual(['event-retry a']);
  });

  it('are deleted by a discard, which makes the later ones due', async () => {
    expect(await change('event-discard', 'a', 1)).toBe('done');
    expect(await listed()).toEqual(['a:2', 'a:4', 'b:1']);
    expect(await due()).toEqual(['a:2']);
    expect(await change('event-discard', 'a', 1)).toBe('repeated');
    expect(await audited()).toEqual(['event-discard a']);
  });

  it('are not found if they were neither refused nor changed before', async () => {
    expect(await change('event-discard', 'a', 3)).toBe('not_found');
    expect(await change('event-retry', 'c', 1)).toBe('not_found');
    expect(await audited()).toEqual([]);
  });
}

describe('Refused events on SQLite', () => behaviour('SQLite'));

describeOn(inMatrix(mariadb, mysqlServer), 'Refused events', behaviour);
