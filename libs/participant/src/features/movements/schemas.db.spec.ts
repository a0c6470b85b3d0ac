/** Movements on entities and tables that use more of TypeORM and of the database than plain columns. */
import { Logger } from '@nestjs/common';
import {
  Check,
  ChildEntity,
  Column,
  type DataSourceOptions,
  Entity,
  JoinColumn,
  ManyToOne,
  PrimaryColumn,
  TableInheritance,
  VirtualColumn,
} from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid, type RunningService, runService } from '../../../test/support/running-service.js';
import { LocalTransactions, type Move, type Movement, Movements, move, OnMovement, placesOf, TccBranch } from '../../index.js';

@Entity('odd_account')
@TableInheritance({ column: { type: 'varchar', name: 'type', length: 20 } })
class Account {
  @PrimaryColumn({ length: 20 }) id: string;
  @Column() balance: number;
}
@ChildEntity()
class GiftCard extends Account {}
@ChildEntity()
class BirthdayCard extends GiftCard {}
@ChildEntity()
class Deposit extends Account {}

@Entity('odd_player')
class Player {
  @PrimaryColumn({ type: 'bigint', unsigned: true }) id: number;
  @Column('bigint') coins: number;
}

@Entity('odd_item')
@Check('credit >= lowest')
class Item {
  @PrimaryColumn({ length: 20, transformer: { to: (sku: string) => sku.toLowerCase(), from: (sku: string) => sku } }) sku: string;
  @Column({ default: 0 }) sold: number;
  @Column({ type: 'decimal', precision: 12, scale: 2, default: 0 }) credit: string;
  @Column({ default: -10 }) lowest: number;
  @VirtualColumn({ query: (alias) => `SELECT ${alias}.sold + 1` }) onHand: number;
}

class Reference {
  @PrimaryColumn() id: number;
}
@Entity('odd_shelf')
class Shelf {
  @Column(() => Reference) site: Reference;
  @Column(() => Reference) item: Reference;
  @Column() units: number;
}

@Entity('odd_day')
class Day {
  @PrimaryColumn('date') day: Date;
  @Column() seats: number;
}

@Entity('odd_site')
class Site {
  @PrimaryColumn() id: number;
}
@Entity('odd_bin')
class Bin {
  @PrimaryColumn({ name: 'site_id', type: 'int' }) @ManyToOne(() => Site) @JoinColumn({ name: 'site_id' }) site: Site;
  @PrimaryColumn() slot: number;
  @Column() parts: number;
}

const refuse = 'SHORT';
const card = placesOf(GiftCard, { refuse }).balance;
const deposit = placesOf(Deposit, { refuse }).balance;
const { coins } = placesOf(Player, { refuse });
const { sold, credit } = placesOf(Item, { refuse, mayBeNegative: ['credit'] });
const { units } = placesOf(Shelf, { refuse });
const { seats } = placesOf(Day, { refuse });
const { parts } = placesOf(Bin, { refuse });
const entities = [Site, Bin, Account, GiftCard, BirthdayCard, Deposit, Player, Item, Shelf, Day];

let planned: Move[] = [];
@TccBranch('shop.move', { try: () => planned, confirm: () => planned })
class MoveAsPlanned {}

const recorded: object[] = [];
class Log {
  @OnMovement(Player)
  @OnMovement(Shelf)
  async record(movements: readonly Movement[]) {
    recorded.push(...movements.flatMap(({ changes }) => changes));
  }
}

describeOn([sqlites, mainServers], 'movements on other schemas', (dbms) => {
  const open = openOn(dbms);
  const isMysql = dbms.type === 'mysql' || dbms.type === 'mariadb';
  const itOnPostgres = dbms.type === 'postgres' ? it : it.skip;
  let shop: RunningService;
  const sql = (text: string) => shop.dataSource.query<Record<string, unknown>[]>(text);
  const numbers = async (text: string) => (await sql(text)).flatMap((row) => Object.values(row).map(Number));

  beforeAll(async () => {
    // Without FOUND_ROWS, and with this trigger, the databases do not count a row that stays the same.
    const options = { entities, synchronize: true, ...(isMysql && { flags: ['-FOUND_ROWS'] }) } as Partial<DataSourceOptions>;
    shop = await runService(await open(options), { name: 'shop' }, [MoveAsPlanned, Log]);
    if (dbms.type === 'postgres')
      await sql('CREATE TRIGGER same BEFORE UPDATE ON odd_item FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()');
    // TypeORM creates no CHECK there.
    if (isMysql) await sql('ALTER TABLE odd_item ADD CHECK (credit >= lowest)');
  });
  afterAll(() => shop.close());
  beforeEach(async () => {
    recorded.length = 0;
    await sql('DELETE FROM odd_item');
    await sql("INSERT INTO odd_item (sku) VALUES ('cup'), ('tea')");
  });

  async function answer(op: string, gid: string, moves: Move[]): Promise<string> {
    planned = moves;
    const { status, body } = await shop.call({ gid, contract: 'shop.move', op });
    return status === 204 ? 'moved' : `${status} ${String(body.code)}: ${String(body.detail)}`;
  }
  const tryOf = (...moves: Move[]) => answer('try', newGid(), moves);
  async function confirmOf(...moves: Move[]): Promise<string> {
    const gid = newGid();
    await answer('try', gid, []);
    return answer('confirm', gid, moves);
  }
  const cause = { gid: 'g', branch: 'b', op: 'try', contract: 'c' };

  it('find only rows of their child entity, and of its children', async () => {
    await sql("INSERT INTO odd_account (id, balance, type) VALUES ('d', 500, 'Deposit'), ('g', 5, 'GiftCard'), ('b', 5, 'BirthdayCard')");
    expect(await tryOf(move(400, card('d')))).toBe('409 SHORT: there is no GiftCard d');
    expect(await tryOf(move(400, card('d'), card('g')))).toBe('409 SHORT: there is no GiftCard d');
    const movements = shop.app.get(Movements);
    const together = [movements.callOf(cause, move(400, card('d'), card('g')))];
    const fits = shop.transactions.unit(async (own) => ({
      end: 'rollback',
      value: await movements.changeTogether(own, together, 'not judged'),
    }));
    expect(await fits).toBe(false);
    expect(await tryOf(move(1, card('b'), card('g')), move(100, deposit('d'), card('g')))).toBe('moved');
    expect(await numbers('SELECT balance FROM odd_account ORDER BY id')).toEqual([4, 400, 106]);
  });

  it('give recorders and refusals large keys and amounts exactly', async () => {
    await sql('INSERT INTO odd_player (id, coins) VALUES (76561198016705746, 9007199254740995), (7, 0)');
    expect(await tryOf(move('9007199254740997', coins('76561198016705746')))).toBe(
      '409 SHORT: 76561198016705746 has 9007199254740995 coins, requested 9007199254740997',
    );
    expect(await tryOf(move('9007199254740993', coins('76561198016705746')), move(2, null, coins(7)))).toBe('moved');
    expect(recorded).toEqual([
      { id: '76561198016705746', coins: '-9007199254740993' },
      { id: 7, coins: 2 },
    ]);
    expect(await tryOf(move('9223372036854775807', null, coins(7)))).toMatch(/coins of Player 7 would exceed the range/);
  });

  (isMysql ? it : it.skip)('find unsigned keys above 2^63', async () => {
    const [last, previous] = ['18446744073709551615', '18446744073709551614'];
    await sql(`INSERT INTO odd_player (id, coins) VALUES (${last}, 5), (${previous}, 5)`);
    expect([await tryOf(move(1, coins(last))), await tryOf(move(1, coins(last), coins(previous)))]).toEqual(['moved', 'moved']);
    expect(await tryOf(move(1, coins(-1)))).toMatch(/^409 /);
    expect(await numbers(`SELECT coins FROM odd_player WHERE id >= ${previous} ORDER BY id`)).toEqual([6, 3]);
  });

  it('find rows through the transformer of their key', async () => {
    expect(await tryOf(move(1, null, sold('Tea')), move(2, null, sold({ sku: 'TEA' })))).toBe('moved');
    expect(await numbers('SELECT sold FROM odd_item ORDER BY sku')).toEqual([0, 3]);
  });

  it('find rows by keys in embedded objects, and by a Date', async () => {
    const key = { site: { id: 1 }, item: { id: 2 } };
    const day = new Date(2027, 0, 2);
    await shop.dataSource.manager.insert(Shelf, { ...key, units: 5 });
    await shop.dataSource.manager.insert(Day, { day, seats: 5 });
    expect(await tryOf(move(2, units(key)), move(1, seats({ day })))).toBe('moved');
    expect(recorded).toEqual([{ ...key, units: -2 }]);
    expect(await tryOf(move(2, units({ site: { id: 1 } })))).toBe('409 payload_invalid: undefined is not a item.id of Shelf');
  });

  it('find rows by a key that is a relation', async () => {
    await sql('INSERT INTO odd_site (id) VALUES (3)');
    await sql('INSERT INTO odd_bin (site_id, slot, parts) VALUES (3, 1, 5)');
    expect(await tryOf(move(2, parts({ site: { id: 3 }, slot: 1 })))).toBe('moved');
    expect(await numbers('SELECT parts FROM odd_bin')).toEqual([3]);
  });

  (dbms.type === 'sqlite' ? it : it.skip)('fail, instead of appearing busy, if a trigger skips the update', async () => {
    await sql('CREATE TRIGGER frozen BEFORE UPDATE ON odd_item BEGIN SELECT RAISE(IGNORE); END');
    const answered = await tryOf(move(1, null, sold('tea')));
    await sql('DROP TRIGGER frozen');
    expect(answered).toMatch(/^500 internal/);
  });

  (isMysql ? it.skip : it)('move nothing from or to a place that contains no number', async () => {
    await sql("UPDATE odd_item SET credit = 'NaN' WHERE sku = 'tea'");
    const problem = '500 quantity_missing: credit of Item tea is not a finite number';
    for (const one of [move(9, credit('tea'), credit('cup')), move(9, credit('cup'), credit('tea')), move(0, null, credit('tea'))])
      expect([await tryOf(one), await confirmOf(one)]).toEqual([problem, problem]);
    expect(await numbers("SELECT credit FROM odd_item WHERE sku = 'cup'")).toEqual([0]);
  });

  it('succeed if they change nothing, and the database reports no changed row', async () => {
    const check = move(0, null, sold('tea'));
    expect([await tryOf(check), await tryOf(check, move(1, null, sold('cup')))]).toEqual(['moved', 'moved']);
    await shop.transactions.run((manager) => shop.app.get(Movements).make({ manager, ...cause }, check));
    expect(await numbers('SELECT sold FROM odd_item ORDER BY sku')).toEqual([1, 0]);
  });

  (dbms.type === 'sqlite' ? it.skip : it)('name the row and the place that cannot hold a confirm', async () => {
    await sql('UPDATE odd_item SET sold = 2147483646');
    expect(await confirmOf(move(2, credit('tea'), sold('tea')))).toBe(
      '500 quantity_out_of_range: sold of Item tea would exceed the range of the column',
    );
    expect(await confirmOf(move(1, credit('tea'), sold('tea')))).toBe('moved');
  });

  it('refuse a forward op that violates a CHECK, and a handler can continue after that', async () => {
    const overdraw = move(11, credit('tea'));
    expect(await tryOf(overdraw)).toBe('409 payload_invalid: credit of Item tea would violate a CHECK constraint');
    expect(await confirmOf(overdraw)).toBe('500 quantity_out_of_range: credit of Item tea would violate a CHECK constraint');
    await shop.transactions.run((manager) => {
      const make = (one: Move) => shop.app.get(Movements).make({ manager, ...cause }, one);
      return make(overdraw).catch(() => make(move(10, credit('tea'))));
    });
    expect(await numbers('SELECT credit FROM odd_item ORDER BY sku')).toEqual([0, -10]);
  });

  itOnPostgres('do not wait for a transaction whose foreign key refers to the row', async () => {
    await sql('CREATE TABLE odd_review (sku VARCHAR(20) REFERENCES odd_item)');
    const runner = shop.dataSource.createQueryRunner();
    await runner.startTransaction();
    await runner.query("INSERT INTO odd_review VALUES ('tea')");
    const answered = await tryOf(move(1, null, sold('tea')), move(1, null, sold('cup')));
    await runner.rollbackTransaction();
    await runner.release();
    expect(answered).toBe('moved');
  });

  itOnPostgres('start with INCLUDE in the primary key, and warn of row-level security', async () => {
    // One connection, so that the role applies to all statements.
    const { dataSource, close } = await openDataSource(open, { entities: [Day], synchronize: true, migrationsRun: false, poolSize: 1 });
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const start = () => new Movements(dataSource, { getProviders: () => [] } as never, LocalTransactions.of(dataSource)).open();
    try {
      await dataSource.query('DROP TABLE odd_day; CREATE TABLE odd_day (day DATE, seats INT, PRIMARY KEY (day) INCLUDE (seats))');
      await dataSource.query('ALTER TABLE odd_day ENABLE ROW LEVEL SECURITY');
      await start();
      expect(warn).not.toHaveBeenCalled();
      await dataSource.query('SET ROLE pg_read_all_data');
      await start();
      expect(warn).toHaveBeenCalledWith(expect.stringMatching(/^placesOf\(Day\): row-level security is active on "odd_day"/));
    } finally {
      warn.mockRestore();
      await close();
    }
  });
});
