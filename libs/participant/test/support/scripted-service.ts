/** A Nest service with entities and repositories, whose step runs whichever function a test passes. */
import { Injectable, type ModuleMetadata } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Column, DataSource, type DataSourceOptions, Entity, ManyToOne, OneToMany, PrimaryColumn, type Relation } from 'typeorm';
import {
  Action,
  type BranchContext,
  BusinessRejection,
  Compensate,
  LocalTransactions,
  ParticipantModule,
  SagaStep,
} from '../../src/index.js';
import type { ParticipantSetup } from '../../src/service/options.js';
import { migrations, type OpenDatabase, usualLevelOf } from './data-sources.js';
import { type CallWords, callerAt, KEY, newGid } from './running-service.js';

@Entity('shelf')
export class Shelf {
  @PrimaryColumn({ length: 80 }) sku: string;
  @Column() units: number;
  @OneToMany(
    () => Note,
    (note) => note.shelf,
    { cascade: true },
  )
  notes: Relation<Note>[];
}

@Entity('note')
export class Note {
  @PrimaryColumn({ length: 80 }) name: string;
  @Column({ type: 'int', nullable: true, unique: true }) place: number | null;
  @ManyToOne(() => Shelf) shelf: Relation<Shelf>;
}

export type Script = (branch: BranchContext) => Promise<unknown>;

export const TRANSACTIONAL = { repositories: 'transactional', isolationLevel: 'READ COMMITTED' } as const;

export const reject = () => Promise.reject(new BusinessRejection('SOLD_OUT', 'Nothing is left.'));
export const fail = () => Promise.reject(new Error('The service has failed.'));
export const ignore = () => undefined;

@Injectable()
export class Scripts {
  readonly byGid = new Map<string, Script>();

  async run(branch: BranchContext): Promise<void> {
    await this.byGid.get(branch.gid)!(branch);
  }
}

@SagaStep('theatre.script')
class ScriptedStep {
  constructor(private readonly scripts: Scripts) {}

  @Action()
  run(_payload: unknown, branch: BranchContext): Promise<void> {
    return this.scripts.run(branch);
  }

  @Compensate()
  undo(_payload: unknown, branch: BranchContext): Promise<void> {
    return this.scripts.run(branch);
  }
}

interface Setup extends Pick<ModuleMetadata, 'imports' | 'providers'> {
  readonly source?: Partial<DataSourceOptions>;
}

export type ScriptedService = Awaited<ReturnType<typeof startScriptedService>>;

export async function startScriptedService(open: OpenDatabase, options: Partial<ParticipantSetup>, setup: Setup = {}) {
  const database = await open({ migrationsRun: false });
  const source = { ...database.options, entities: [Shelf, Note], synchronize: true, migrations, migrationsRun: true, ...setup.source };
  const module = await Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ ...(source as DataSourceOptions), retryAttempts: 0 }),
      ParticipantModule.forRoot({ name: 'theatre', keys: KEY, isolationLevel: usualLevelOf(source as DataSourceOptions), ...options }),
      ...(setup.imports ?? []),
    ],
    providers: [Scripts, ScriptedStep, ...(setup.providers ?? [])],
  }).compile();
  const log: string[] = [];
  const record = (entry: unknown) => log.push(JSON.stringify(entry));
  const app = module.createNestApplication(new FastifyAdapter(), { logger: { log: ignore, warn: record, error: record } });
  await app.listen(0, '127.0.0.1');
  const caller = callerAt(await app.getUrl());
  const dataSource = app.get(DataSource);
  const notes = dataSource.getRepository(Note);
  const shelves = dataSource.getRepository(Shelf);
  const call = (script: Script, { gid = newGid(), ...words }: Partial<CallWords> = {}) => {
    app.get(Scripts).byGid.set(gid, script);
    return caller.call({ gid, contract: 'theatre.script', op: 'action', ...words });
  };
  return {
    app,
    dataSource,
    notes,
    shelves,
    transactions: app.get(LocalTransactions),
    call,
    /** Returns `succeeded`, `pending`, `failed` or the code of the rejection. */
    async step(script: Script, words?: Partial<CallWords>): Promise<string> {
      const { status, body } = await call(script, words);
      if (status >= 400) return status === 409 ? String(body.code) : 'failed';
      return status === 202 ? 'pending' : 'succeeded';
    },
    logged: () => log.join('\n'),
    names: async () => (await notes.find()).map(({ name }) => name).sort(),
    units: async () => (await shelves.findOneByOrFail({ sku: 'tea' })).units,
    async reset(): Promise<void> {
      log.length = 0;
      await dataSource.query('DELETE FROM note');
      await dataSource.query('DELETE FROM shelf');
      await shelves.insert({ sku: 'tea', units: 10 });
    },
    async close(): Promise<void> {
      await app.close();
      await database.drop();
    },
  };
}

/** Runs a service for the tests of the enclosing `describe`, each of which starts with ten units of tea and no notes. */
export function useScriptedService(...parameters: Parameters<typeof startScriptedService>): ScriptedService {
  const service = {} as ScriptedService;
  beforeAll(async () => {
    Object.assign(service, await startScriptedService(...parameters));
  });
  beforeEach(() => service.reset());
  afterAll(() => service.close());
  return service;
}
