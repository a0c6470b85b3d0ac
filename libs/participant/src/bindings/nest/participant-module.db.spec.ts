import { Injectable, Logger, Module, Scope } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { type OpenedDatabase, openOn, openSqlite } from '../../../test/support/data-sources.js';
import { buildService, KEY } from '../../../test/support/running-service.js';
import { HoldSeat } from '../../../test/support/test-service.js';
import {
  Action,
  Barrier,
  Cancel,
  Compensate,
  Confirm,
  LocalTransactions,
  ParticipantModule,
  Prepare,
  SagaStep,
  type SagaStepOptions,
  TccBranch,
  Try,
  XaBranch,
} from '../../index.js';
import { OutcomesModule } from '../nest-typeorm/modules.js';

@TccBranch('theatre.half')
class NoCancel {
  @Try() hold(): void {}
  @Confirm() sell(): void {}
}

@TccBranch('theatre.half')
class NoConfirm {
  @Try() hold(): void {}
  @Cancel() sell(): void {}
}

@SagaStep('theatre.half')
class NoCompensate {
  @Action() act(): void {}
}

@SagaStep('theatre.seat')
class SameName {
  @Action() act(): void {}
  @Compensate() undo(): void {}
}

@SagaStep('cinema.seat')
class OtherName {
  @Action() act(): void {}
  @Compensate() undo(): void {}
}

@SagaStep('theatre.', { compensate: 'none' })
class NoName {
  @Action() act(): void {}
}

@SagaStep('theatre.pivot', { pivot: true })
class UndoablePivot {
  @Action() act(): void {}
  @Compensate() undo(): void {}
}

@TccBranch('theatre.mixed')
class WithAction {
  @Try() hold(): void {}
  @Confirm() sell(): void {}
  @Cancel() free(): void {}
  @Action() act(): void {}
}

@TccBranch('theatre.perRequest')
@Injectable({ scope: Scope.REQUEST })
class PerRequest {
  @Try() hold(): void {}
  @Confirm() sell(): void {}
  @Cancel() free(): void {}
}

@XaBranch('theatre.seat')
class XaOnSqlite {
  @Prepare() take(): void {}
}

describe('starting a participant', () => {
  let database: OpenedDatabase;
  let app: NestFastifyApplication | undefined;

  beforeEach(async () => {
    app = undefined;
    database = await openSqlite()();
  });
  afterEach(async () => {
    await app?.close();
    await database.drop();
  });

  it.each([
    [
      'an XA branch has a database that cannot prepare it',
      [XaOnSqlite],
      '@XaBranch requires MySQL 8.0.30 or later, not SQLite: a prepared branch would lock the whole database. Use @TccBranch or @SagaStep there.',
    ],
    [
      'a TCC branch misses its confirm',
      [NoConfirm],
      'NoConfirm declares "theatre.half" but has no @Confirm method. Add one. It may be empty.',
    ],
    ['a TCC branch misses its cancel', [NoCancel], 'NoCancel declares "theatre.half" but has no @Cancel method. Add one.'],
    [
      'a saga step misses its undo',
      [NoCompensate],
      `NoCompensate declares "theatre.half" but has no @Compensate method. Add one, or set { compensate: 'none' } or { pivot: true }.`,
    ],
    ['two classes claim one name', [HoldSeat, SameName], 'SameName and HoldSeat both declare "theatre.seat"'],
    [
      'a contract is named after somebody else',
      [OtherName],
      'OtherName declares "cinema.seat", but contracts of the participant "theatre" must begin with "theatre."',
    ],
    [
      'a contract has no name of its own',
      [NoName],
      'NoName declares "theatre.", but contracts of the participant "theatre" must begin with "theatre."',
    ],
    [
      'a pivot has an undo',
      [UndoablePivot],
      'UndoablePivot declares "theatre.pivot" as a step without compensation, but has a @Compensate method. Remove one of the two.',
    ],
    [
      'a method would never be called',
      [WithAction],
      'WithAction declares "theatre.mixed" and has a @Action method, which its pattern never calls',
    ],
    ['a branch is request-scoped', [PerRequest], 'PerRequest is a branch and cannot be request-scoped'],
  ])('fails with a one-line message if %s', async (_what, providers, message) => {
    app = await buildService(database, {}, providers);
    await expect(app.init()).rejects.toThrow(message);
  });

  it.each([Try, Confirm, Cancel, Action, Compensate])('rejects a class that uses one decorator twice', (decorator) => {
    const define = () => {
      class Twice {
        @decorator() first(): void {}
        @decorator() second(): void {}
      }
      return Twice;
    };
    expect(define).toThrow(/^Twice has @[A-Z][a-z]+ on both second and first\. Use it once per class\.$/);
  });

  it('rejects a class with two branch decorators', () => {
    const define = () => {
      @SagaStep('theatre.one', { compensate: 'none' })
      @TccBranch('theatre.two')
      class Both {}
      return Both;
    };
    expect(define).toThrow('Both declares both "theatre.one" and "theatre.two". Use one class per contract.');
  });

  it('rejects a payload that is not a Standard Schema', () => {
    const define = (payload: object) => () => {
      @SagaStep('theatre.one', { compensate: 'none', payload: payload as NonNullable<SagaStepOptions['payload']> })
      class Step {}
      return Step;
    };
    expect(define({ parse: () => undefined })).toThrow('Step declares "theatre.one" with a payload that is not a Standard Schema.');
    expect(define(null as unknown as object)).toThrow('is not a Standard Schema');
  });

  it('finds branches that a factory or a value provides', async () => {
    const step = (name: string) => {
      @SagaStep(name, { compensate: 'none' })
      class Step {
        @Action() act(): void {}
      }
      return Step;
    };
    const [Made, Given] = [step('theatre.made'), step('theatre.made')];
    const providers = [
      { provide: Made, useFactory: async () => new Made() },
      { provide: 'given', useValue: new Given() },
    ];
    app = await buildService(database, {}, providers);
    await expect(app.init()).rejects.toThrow('Step and Step both declare "theatre.made"');
  });

  it('allows a subclass to override an inherited method', async () => {
    class Step {
      @Action() act(): void {}
      @Compensate() undo(): void {}
    }
    @SagaStep('theatre.inherited')
    class Other extends Step {
      @Action() actOtherwise(): void {}
      override undo(): void {}
    }
    app = await buildService(database, {}, [Other]);
    await expect(app.init()).resolves.toBeDefined();
  });

  it('fails with the reason if its connection to the database is unsuitable', async () => {
    app = await buildService(database);
    const reason = Object.assign(new Error('The connection changes letters'), { fatal: true });
    jest.spyOn(app.get(DataSource), 'query').mockRejectedValueOnce(reason);
    await expect(app.init()).rejects.toThrow('The connection changes letters');
  });

  it('fails with a one-line message if the migration of the barrier is missing', async () => {
    const bare = { ...database, options: { ...database.options, migrations: [] } };
    app = await buildService(bare);
    const message =
      'The table branch_barrier is missing or outdated. Add participantMigrations of assent/participant to the migrations of the data source.';
    await expect(app.init()).rejects.toThrow(message);
  });

  it.each([
    ['no key', [], 'The participant needs at least one signing key'],
    ['an unreadable key', ['whsec_%%%'], 'Key 1 of the participant is not a Standard Webhooks secret (whsec_<base64>)'],
  ])('fails with a one-line message for %s', async (_what, keys, message) => {
    app = await buildService(database, { keys });
    await expect(app.init()).rejects.toThrow(message);
  });

  it('accepts options from a factory, and provides barrier and local transactions to every module', async () => {
    @Injectable()
    class Elsewhere {
      constructor(
        readonly barrier: Barrier,
        readonly transactions: LocalTransactions,
      ) {}
    }

    @Module({ providers: [Elsewhere] })
    class ElsewhereModule {}

    const module = await Test.createTestingModule({
      imports: [
        TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
        ParticipantModule.forRootAsync({
          inject: [],
          useFactory: async () => ({ name: 'theatre', keys: KEY, isolationLevel: 'READ COMMITTED' as const }),
        }),
        ElsewhereModule,
      ],
    }).compile();
    app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
    await app.init();
    const elsewhere = app.get(Elsewhere, { strict: false });
    expect(elsewhere.barrier).toBeInstanceOf(Barrier);
    expect(await elsewhere.transactions.run(async () => 'works')).toBe('works');
  });

  it('provides local transactions to scripts without a web server', async () => {
    @Module({
      imports: [
        TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
        ParticipantModule.forRoot({ name: 'theatre', isolationLevel: 'READ COMMITTED', keys: KEY }),
      ],
    })
    class Script {}

    const context = await NestFactory.createApplicationContext(Script, { logger: false });
    expect(await context.get(LocalTransactions).run(async () => 'works')).toBe('works');
    await context.close();
  });

  it('limits local transactions by its options, even if another module that uses them is imported first', async () => {
    const imports = [
      TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
      OutcomesModule.forRoot({ name: 'theatre', nats: null }),
      ParticipantModule.forRoot({ name: 'theatre', isolationLevel: 'READ COMMITTED', keys: KEY, workMs: 10 }),
    ];
    const module = await Test.createTestingModule({ imports }).compile();
    const endless = module.get(LocalTransactions).run(() => new Promise(() => undefined));
    await expect(endless).rejects.toThrow('exceeded 10 ms');
    await module.close();
  });

  it('does not affect other routes of the application', async () => {
    app = await buildService(database, {}, []);
    const server = app.getHttpAdapter().getInstance();
    server.post('/echo', (request, reply) => reply.send(request.body));
    await app.init();
    await server.ready();
    const answer = await server.inject({ method: 'POST', url: '/echo', payload: { a: 1 } });
    expect(answer.json()).toEqual({ a: 1 });
    expect((await server.inject({ method: 'POST', url: '/assent/theatre.seat/try', payload: {} })).statusCode).toBe(401);
    expect((await server.inject({ method: 'GET', url: '/assent/theatre.seat/try' })).statusCode).toBe(404);
  });
});

describeOn([mariadb, mysqlServer], 'booting a participant', (server) => {
  it('warns of tables in which a refused branch would keep its changes', async () => {
    const database = await openOn(server)();
    const dataSource = await new DataSource(database.options).initialize();
    await dataSource.query('CREATE TABLE old_stock (units INT) ENGINE = MyISAM');
    await dataSource.destroy();
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const app = await buildService(database);
    await app.init();
    expect(warn.mock.calls).toContainEqual([expect.stringMatching(/^Tables without transactions: old_stock\./)]);
    warn.mockRestore();
    await app.close();
    await database.drop();
  });
});
