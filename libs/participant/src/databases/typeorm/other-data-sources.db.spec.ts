/** A try or action cannot write through another data source, whether or not that is a provider. */
import { outsideHandler } from '@assent/context';
import { sqliteOptions } from '@assent/database/sqlite';
import { getDataSourceToken, TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { allServers, describeOn, sqlites } from '../../../../../test/support/databases.js';
import { type OpenedDatabase, openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { useProductionMode } from '../../../test/support/production-mode.js';
import { newGid } from '../../../test/support/running-service.js';
import { ignore, Note, reject, Scripts, Shelf, useScriptedService } from '../../../test/support/scripted-service.js';
import { type BranchContext, Cancel, Confirm, TccBranch, Try } from '../../index.js';

useProductionMode();

@TccBranch('theatre.seat')
class ScriptedTcc {
  constructor(private readonly scripts: Scripts) {}

  @Try()
  try(_payload: unknown, branch: BranchContext): Promise<void> {
    return this.scripts.run(branch);
  }

  @Confirm()
  confirm(_payload: unknown, branch: BranchContext): Promise<void> {
    return this.scripts.run(branch);
  }

  @Cancel()
  cancel(_payload: unknown, branch: BranchContext): Promise<void> {
    return this.scripts.run(branch);
  }
}

const TABLES = { entities: [Shelf, Note], synchronize: true };
const TRY = { contract: 'theatre.seat', op: 'try' };
const imports = [TypeOrmModule.forRoot({ ...sqliteOptions(':memory:'), name: 'archive', ...TABLES })];

describeOn([sqlites, allServers], 'another data source', (dbms) => {
  const open = openOn(dbms);
  const service = useScriptedService(open, { isolationLevel: 'READ COMMITTED' }, { imports, providers: [ScriptedTcc] });
  let database: OpenedDatabase;
  let opening: Promise<DataSource> | undefined;
  beforeAll(async () => {
    database = await open({ migrationsRun: false, ...TABLES, cache: true });
  });
  afterEach(async () => {
    await (await opening)?.query('DELETE FROM note');
    await (await opening)?.destroy();
    opening = undefined;
  });
  afterAll(() => database.drop());

  /** The first use creates the data source and its tables. */
  const tenant = () => (opening ??= new DataSource(database.options).initialize());
  const save = async (name: string) => (await tenant()).getRepository(Note).save({ name });
  const saved = async () => (await (await tenant()).getRepository(Note).find()).map(({ name }) => name).sort();

  it('can be opened on demand by a try that reads from it, even through its cache', async () => {
    expect(await service.step(async () => (await tenant()).getRepository(Note).find({ cache: true }), TRY)).toBe('succeeded');
  });

  it.each([TRY, {}])('refuses the write of a handler that catches the error, and names the remedy for tenants (%j)', async (words) => {
    expect(await service.step(() => save('order').catch(ignore), words)).toBe('handler_invalid');
    expect(await saved()).toEqual([]);
    expect(service.logged()).toMatch(/for each tenant\? Use schemas or row-level security/);
  });

  it('refuses a late write of a rejected try', async () => {
    const responded = new Latch();
    let late: Promise<unknown> | undefined;
    await service.step(() => {
      late = responded.opened.then(() => save('late'));
      return reject();
    }, TRY);
    responded.open();
    await expect(late).rejects.toThrow('another data source');
  });

  it("refuses a write through a provider's query runner that is older than the try", async () => {
    const runner = service.app.get<DataSource>(getDataSourceToken('archive')).createQueryRunner();
    expect(await service.step(() => runner.manager.insert(Note, { name: 'order' }), TRY)).toBe('handler_invalid');
    expect(await runner.manager.count(Note)).toBe(0);
  });

  it('keeps the audit row that a rejected try writes in outsideHandler', async () => {
    expect(await service.step(() => outsideHandler(() => save('audit')).then(reject), TRY)).toBe('SOLD_OUT');
    expect(await saved()).toEqual(['audit']);
  });

  it.each(['confirm', 'cancel'])('takes the write of a %s', async (op) => {
    const gid = newGid();
    await service.step(({ manager }) => manager.insert(Note, { name: 'seat' }), { ...TRY, gid });
    expect(await service.step(() => save(op), { ...TRY, gid, op })).toBe('succeeded');
    expect(await saved()).toEqual([op]);
  });

  it('is unchanged outside a handler', async () => {
    await save('request');
    expect(Object.hasOwn((await tenant()).createQueryRunner(), 'query')).toBe(false);
    expect(await saved()).toEqual(['request']);
  });
});
