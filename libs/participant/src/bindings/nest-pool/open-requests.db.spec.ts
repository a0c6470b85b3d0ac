/** An application that ends its pool in a shutdown hook, while a request still waits for a step. */
import { Controller, Post } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { request } from 'undici';
import { describeOn, postgres } from '../../../../../test/support/databases.js';
import { Latch } from '../../../test/support/latch.js';
import { callAt, openPlainPool } from '../../../test/support/plain-pools.js';
import { KEY, newGid } from '../../../test/support/running-service.js';
import { Action, ParticipantModule, SagaStep } from './index.js';

@SagaStep('run', { compensate: 'none' })
class Step {
  @Action() action() {}
}

describeOn(postgres, 'a pool that ends in onModuleDestroy', (server) => {
  it('serves steps until the requests of the application are answered', async () => {
    const plain = await openPlainPool(server);
    const [arrived, ending] = [new Latch(), new Latch()];

    @Controller()
    class Orders {
      @Post()
      async place() {
        arrived.open();
        await ending.opened;
        return callAt(url, { contract: 'shop.run', gid: newGid(), op: 'action' });
      }

      onModuleDestroy() {
        ending.open();
        return plain.endPool();
      }
    }

    const imports = [ParticipantModule.forRoot({ name: 'shop', keys: KEY, database: plain.database })];
    const module = await Test.createTestingModule({ imports, controllers: [Orders], providers: [Step] }).compile();
    const app = module.createNestApplication();
    await app.listen(0, '127.0.0.1');
    const url: string = await app.getUrl();
    const response = request(url, { method: 'POST', reset: true });
    await arrived.opened;
    await app.close();
    await plain.close();
    expect(await (await response).body.json()).toMatchObject({ status: 204 });
  });
});
