/** The payment service is a Nest microservice. */
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { modulesOf } from '../shared/modules.js';
import { tcp } from '../shared/settings.js';
import { FreezeMoney } from './freeze-money.branch.js';
import { PaymentController } from './payment.controller.js';
import { Wallet } from './wallet.entity.js';

@Module({ imports: modulesOf('payment', [Wallet]), controllers: [PaymentController], providers: [FreezeMoney] })
class PaymentModule {}

const app = await NestFactory.createMicroservice(PaymentModule, { ...tcp('PAYMENT'), logger: ['warn', 'error'] });
app.enableShutdownHooks();
await app.listen();
