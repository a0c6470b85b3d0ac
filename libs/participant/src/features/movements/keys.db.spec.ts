/** Rows are found by keys of every kind, one at a time and several at once. */
import type { DiscoveryService } from '@nestjs/core';
import { Column, type DataSource, Entity, PrimaryColumn } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { LocalTransactions, Movements, move, type Place, placesOf } from '../../index.js';

@Entity('key_text')
class ByText {
  @PrimaryColumn({ type: 'varchar', length: 40 }) id: string;
  @Column({ type: 'bigint', nullable: true }) units: string | null;
}

@Entity('key_char')
class ByCode {
  @PrimaryColumn({ type: 'char', length: 8 }) id: string;
  // Only MySQL and MariaDB have such numbers.
  @Column({ type: 'int', unsigned: true }) units: number;
}

@Entity('key_number')
class ByNumber {
  @PrimaryColumn({ type: 'bigint' }) id: string;
  @Column({ type: 'smallint' }) units: number;
}

@Entity('key_uuid')
class ByUuid {
  @PrimaryColumn('uuid') id: string;
  @Column('decimal') units: string;
}

@Entity('key_night')
class ByNight {
  @PrimaryColumn({ type: 'int' }) room: number;
  @PrimaryColumn('date') night: string;
  @Column({ type: 'decimal', precision: 30, scale: 10 }) units: string;
}

const refuse = 'SHORT';
const uuid = (n: number) => `00000000-0000-4000-8000-00000000000${n}`;
const kinds: [string, new () => object, (key: never) => Place, (n: number) => object][] = [
  ['text', ByText, placesOf(ByText, { refuse }).units, (n) => ({ id: `Käse "${n}" \\ '?'` })],
  ['text of a fixed length', ByCode, placesOf(ByCode, { refuse }).units, (n) => ({ id: `c${n}` })],
  ['a whole number', ByNumber, placesOf(ByNumber, { refuse }).units, (n) => ({ id: `173800000000000000${n}` })],
  ['a UUID', ByUuid, placesOf(ByUuid, { refuse }).units, (n) => ({ id: uuid(n) })],
  ['two columns', ByNight, placesOf(ByNight, { refuse }).units, (n) => ({ room: 7, night: `2027-01-0${n}` })],
];

describeOn([sqlites, mainServers], 'moves between rows with a key of', (dbms) => {
  const open = openOn(dbms);
  // TypeORM has no CHAR on SQLite.
  const present = kinds.filter(([, entity]) => dbms.type !== 'sqlite' || entity !== ByCode);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let movements: Movements;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open, { entities: present.map(([, entity]) => entity), synchronize: true }));
    const noProviders = { getProviders: () => [] } as unknown as DiscoveryService;
    movements = new Movements(dataSource, noProviders, LocalTransactions.of(dataSource));
    await movements.open();
  });
  afterAll(() => close());

  it('two columns, for numbers that JavaScript writes with an exponent', () => {
    const [, , place, keyOf] = kinds.at(-1)!;
    const cause = { gid: 'g', branch: 'b', op: 'try', contract: 'c' };
    const unitsOf = (quantity: number) => {
      const [rows] = movements.callOf(cause, move(quantity, null, place(keyOf(1) as never))).changes.values();
      return [...rows!.values()][0]?.by.get('units');
    };
    expect([unitsOf(2.5e-7), unitsOf(1e-10)]).toEqual([2_500n, 1n]);
    expect(() => unitsOf(1e-11)).toThrow('at most 10 decimal places');
    expect(() => unitsOf(1e21)).toThrow('at most 10 decimal places');
  });

  it('two columns, and says so if it gets only one', () => {
    const [, , place] = kinds.at(-1)!;
    const cause = { gid: 'g', branch: 'b', op: 'try', contract: 'c' };
    expect(() => movements.callOf(cause, move(1, null, place(7 as never)))).toThrow('7 is no key of ByNight, which has room and night');
  });

  it('text, for numbers as large as the column', async () => {
    const [[, entity, place]] = kinds as [(typeof kinds)[number]];
    const transactions = LocalTransactions.of(dataSource);
    const add = (quantity: string) =>
      transactions.run((manager) =>
        movements.make({ manager, gid: 'g', branch: 'b', op: 'try', contract: 'c' }, move(quantity, null, place('rich' as never))),
      );
    await dataSource.manager.clear(entity);
    await dataSource.manager.insert(entity, { id: 'rich', units: null });
    await add('9000000000000000000');
    await expect(add('9223372036854775808')).rejects.toThrow('must be at most 9223372036854775807');
    if (dbms.type !== 'sqlite')
      await expect(add('9000000000000000000')).rejects.toThrow('units of ByText rich would exceed the range of the column');
    const [{ units }] = await dataSource.query<[{ units: string }]>('SELECT CAST(units AS CHAR(20)) AS units FROM key_text');
    expect(units.trim()).toBe('9000000000000000000');
  });

  it.each(present)('%s', async (_title, entity, place, keyOf) => {
    const { manager } = dataSource;
    const units = async () => {
      const rows = await Promise.all([1, 2, 3].map((n) => manager.findOneByOrFail(entity, keyOf(n))));
      return rows.map((row) => Number((row as { units: unknown }).units));
    };
    const at = (n: number) => place(keyOf(n) as never);
    const cause = { gid: 'g', branch: 'b', op: 'try', contract: 'c' };
    const transactions = LocalTransactions.of(dataSource);
    await manager.clear(entity);
    await manager.insert(
      entity,
      [1, 2, 3].map((n) => ({ ...keyOf(n), units: 5 })),
    );

    await transactions.run((own) => movements.make({ manager: own, ...cause }, [move(2, at(1), at(2)), move(1, at(3), null)]));
    expect(await units()).toEqual([3, 7, 4]);
    const short = transactions.run((own) => movements.make({ manager: own, ...cause }, move(4, at(1), at(2))));
    await expect(short).rejects.toThrow(/ has 3 units, requested 4$/);
    await expect(transactions.run((own) => movements.make({ manager: own, ...cause }, move(1, at(1), at(9))))).rejects.toThrow(
      /^there is no /,
    );

    const calls = [move(1, at(1), at(2)), move(7, at(2), at(3)), move(2, at(1), null)].map((one) => movements.callOf(cause, one));
    expect(await transactions.run((own) => movements.changeTogether(own, calls, 'not judged'))).toBe(true);
    expect(await units()).toEqual([0, 1, 11]);
    const more = [move(2, at(2), at(1)), move(11, at(3), at(1)), move(1, at(2), at(9))].map((one) => movements.callOf(cause, one));
    const refusals = await transactions.run((own) => movements.judge(own, more));
    expect(more.map((one) => refusals.get(one)?.message.replace(/^.* (has|is) /, '$1 '))).toEqual([
      'has 1 units, requested 2',
      undefined,
      expect.stringMatching(/^is no /),
    ]);
  });
});
