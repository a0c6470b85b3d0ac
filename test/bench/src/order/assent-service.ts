/** A service of the order with Assent's library. The last part of each route chooses the kind of handlers. */
import { Body, ConflictException, Controller, type ModuleMetadata, Param, Post, type Type } from '@nestjs/common';
import { AssentClient, assentFetch } from 'assent/client';
import { AssentModule } from 'assent/client/nest';
import { ParticipantModule, Saga, type SagaContext } from 'assent/participant';
import { branchesOf, contractOf } from './assent-branches.js';
import { Order, roles } from './business.js';
import { type Handlers, reserveAtOthers, type Setup } from './setup.js';

const UNTIL_FINAL = { wait: 'final', timeoutMs: 30_000 } as const;

export function moduleOf(setup: Setup): ModuleMetadata {
  const { role, options, coordinatorUrl, handlers = ['handwritten'] } = setup;
  const participant = ParticipantModule.forRoot({ name: role, coordinator: { urls: [coordinatorUrl] }, createTables: true, ...options });
  const sagas = role === 'order' ? handlers.map(sagaOf) : [];
  return {
    imports: [participant, AssentModule.forRoot()],
    controllers: [controllerOf(setup)],
    providers: [...branchesOf(role, handlers), ...sagas],
  };
}

function sagaOf(handlers: Handlers): Type {
  class Checkout {
    @Saga(`order.checkout-${handlers}`, { payload: Order })
    async checkout(order: Order, saga: SagaContext) {
      for (const role of roles) await saga.step(contractOf(role, 'book', handlers), order);
    }
  }
  return Checkout;
}

function controllerOf(setup: Setup): Type {
  @Controller()
  class Orders {
    constructor(private readonly assent: AssentClient) {}

    @Post('tcc/:handlers')
    async tcc(@Param('handlers') handlers: Handlers, @Body() order: Order) {
      const reserveAll = async () => {
        await this.reserve(handlers, order);
        await reserveAtOthers(setup, `/reservations/${handlers}`, order, assentFetch);
      };
      const { transaction } = await this.assent.globalTransaction('order', reserveAll, { gid: order.id, ...UNTIL_FINAL });
      requireCommit(transaction);
    }

    @Post('reservations/:handlers')
    async reserve(@Param('handlers') handlers: Handlers, @Body() order: Order) {
      await this.assent.try(contractOf(setup.role, 'reserve', handlers), order);
    }

    @Post('saga/:handlers')
    async saga(@Param('handlers') handlers: Handlers, @Body() order: Order) {
      const saga = this.assent.saga('order', { gid: order.id }).code(`order.checkout-${handlers}`, order);
      requireCommit(await saga.run(UNTIL_FINAL));
    }

    @Post('listed/:handlers')
    async listed(@Param('handlers') handlers: Handlers, @Body() order: Order) {
      const saga = this.assent
        .saga('order', { gid: order.id })
        .step(contractOf('order', 'book', handlers), order)
        .step(contractOf('inventory', 'book', handlers), order)
        .step(contractOf('payment', 'book', handlers), order);
      requireCommit(await saga.run(UNTIL_FINAL));
    }
  }
  return Orders;
}

function requireCommit({ status }: { readonly status: string }): void {
  if (status !== 'committed') throw new ConflictException(`The order is ${status}`);
}
