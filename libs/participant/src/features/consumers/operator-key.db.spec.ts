/** The operator key protects the dead letters, also if a getter of a configuration class supplies it. */
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { migrations, openSqlite } from '../../../test/support/data-sources.js';
import { OutcomesModule } from '../../bindings/nest-typeorm/modules.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';

it.each([undefined, { attempts: 3 }])('requires the key of a getter, with retry %j', async (rule) => {
  class Settings {
    readonly name = 'shop';
    readonly nats = null;
    readonly mode = 'development';
    readonly retry = rule;

    get operatorKey(): string {
      return 'open sesame';
    }
  }
  const database = await openSqlite()({ migrations: [...migrations, ...outcomeMigrations] });
  const outcomes = OutcomesModule.forRootAsync({ useFactory: () => new Settings() });
  const imports = [TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }), outcomes];
  const module = await Test.createTestingModule({ imports }).compile();
  const app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
  try {
    await app.listen(0, '127.0.0.1');
    const url = `${await app.getUrl()}/assent/dead-letters`;
    expect((await fetch(url)).status).toBe(401);
    expect((await fetch(url, { headers: { authorization: 'Bearer open sesame' } })).status).toBe(200);
  } finally {
    await app.close();
    await database.drop();
  }
});
