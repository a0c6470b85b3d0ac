/** A service of the order without any coordinator, which a crash would leave half done. It shows what the local transactions cost. */
import { Body, Controller, type ModuleMetadata, Post } from '@nestjs/common';
import { type Order, roles } from './business.js';
import type { Setup } from './setup.js';
import { moduleWithSteps, requirePlaced, Steps } from './steps.js';

const directly = (_name: string, step: () => Promise<boolean>) => step();

@Controller()
class Orders {
  constructor(private readonly steps: Steps) {}

  @Post('tcc')
  async tcc(@Body() order: Order) {
    requirePlaced(await this.steps.runAll(order, directly, ['try', 'cancel']));
    await Promise.all(roles.map((role) => this.steps.call(role, 'confirm', order)));
  }

  @Post('saga')
  async saga(@Body() order: Order) {
    requirePlaced(await this.steps.runAll(order, directly));
  }
}

export function moduleOf(setup: Setup): ModuleMetadata {
  return moduleWithSteps(setup, Orders);
}
