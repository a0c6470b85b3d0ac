/** `useClass` and `useExisting` in every `forRootAsync`. */
import { AssentModule, type AssentOptionsFactory } from '@assent/client/nest';
import { Inject, Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { openSqlite } from '../../../test/support/data-sources.js';
import * as onTypeorm from '../../index.js';
import { PARTICIPANT_OPTIONS } from '../nest/participant-module.js';
import * as onPool from '../nest-pool/index.js';

const URL = 'http://coordinator.invalid';
/** The instance that each module has asked for its options. */
let asked: Settings[];

class Settings
  implements onPool.ParticipantOptionsFactory, onTypeorm.OutboxOptionsFactory, onTypeorm.OutcomesOptionsFactory, AssentOptionsFactory
{
  constructor(@Inject('name') private readonly name: string) {}

  async createParticipantOptions() {
    asked.push(this);
    return { name: this.name, keys: [], coordinator: { urls: [URL] } };
  }

  createOutboxOptions() {
    asked.push(this);
    return {};
  }

  createOutcomesOptions() {
    asked.push(this);
    return { name: this.name, nats: null };
  }

  createAssentOptions() {
    asked.push(this);
    return { baseUrl: URL };
  }
}

class TypeOrmSettings extends Settings implements onTypeorm.ParticipantOptionsFactory {
  override async createParticipantOptions() {
    return { ...(await super.createParticipantOptions()), isolationLevel: 'READ COMMITTED' as const };
  }
}

@Module({ providers: [Settings, TypeOrmSettings, { provide: 'name', useValue: 'shop' }], exports: [Settings, TypeOrmSettings, 'name'] })
class SettingsModule {}

beforeEach(() => {
  asked = [];
});

describe.each([
  { way: 'useClass', given: <T>(useClass: T) => ({ useClass }), instances: 4 },
  { way: 'useExisting', given: <T>(useExisting: T) => ({ useExisting }), instances: 1 },
] as const)('$way', ({ given, instances }) => {
  const sourceOf = <T>(type: T) => ({ ...given(type), imports: [SettingsModule] });

  it.each([
    ['TypeORM', onTypeorm, TypeOrmSettings, () => onTypeorm.ParticipantModule.forRootAsync(sourceOf(TypeOrmSettings))],
    ['other clients', onPool, Settings, () => onPool.ParticipantModule.forRootAsync(sourceOf(Settings))],
  ] as const)('configures all modules for %s', async (_, { OutboxModule, OutcomesModule }, type, participantModule) => {
    const source = sourceOf(type);
    const { options, drop } = await openSqlite()();
    const imports = [
      TypeOrmModule.forRoot(options),
      participantModule(),
      OutboxModule.forRootAsync(source),
      OutcomesModule.forRootAsync(source),
      AssentModule.forRootAsync(source),
    ];
    const app = await Test.createTestingModule({ imports }).compile();
    await app.close().then(drop);
    expect(app.get(PARTICIPANT_OPTIONS)).toMatchObject({ name: 'shop' });
    expect(asked).toHaveLength(4);
    expect(new Set(asked).size).toBe(instances);
  });
});

it('checks the options that a class creates', async () => {
  const imports = [onPool.ParticipantModule.forRootAsync({ imports: [SettingsModule], useClass: Settings })];
  const compiling = Test.createTestingModule({ imports }).overrideProvider('name').useValue('no name').compile();
  await expect(compiling).rejects.toThrow('ParticipantModule: name');
});

it('names the method that a class lacks', async () => {
  // @ts-expect-error the class has no such method
  const imports = [AssentModule.forRootAsync({ useClass: class Empty {} })];
  await expect(Test.createTestingModule({ imports }).compile()).rejects.toThrow('needs a method createAssentOptions()');
});

it('names the three ways if none is used', () => {
  // @ts-expect-error one of them is required
  expect(() => onTypeorm.OutboxModule.forRootAsync({})).toThrow('OutboxModule.forRootAsync needs useFactory, useClass or useExisting');
});
