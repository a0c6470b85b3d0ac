import { Controller, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { GracefulShutdownModule } from './index.js';

@Controller()
class Work {
  @Get('work')
  work(): string {
    return 'done';
  }
}

async function start(delayMs?: number): Promise<NestFastifyApplication> {
  @Module({ imports: [GracefulShutdownModule.forRoot({ delayMs })], controllers: [Work] })
  class ShopModule {}
  const app = await NestFactory.create<NestFastifyApplication>(ShopModule, new FastifyAdapter(), { logger: false });
  await app.listen(0, '127.0.0.1');
  return app;
}

describe('a stopping application', () => {
  it('is not ready at once, but still responds, and closes its connections', async () => {
    const app = await start();
    const ask = async (path: string) => {
      const { status, headers } = await fetch((await app.getUrl()) + path);
      return [status, headers.get('connection')];
    };
    expect([await ask('/health/ready'), await ask('/work')]).toEqual([
      [200, 'keep-alive'],
      [200, 'keep-alive'],
    ]);
    await app.get(GracefulShutdownModule).onModuleDestroy();
    expect([await ask('/health/ready'), await ask('/work')]).toEqual([
      [503, 'close'],
      [200, 'close'],
    ]);
    await app.close();
  });

  it.each([
    ['SIGTERM', 5_000],
    ['SIGINT', 0],
    [undefined, 0],
  ])('by %s can close after %i ms', async (signal, delayMs) => {
    const app = await start();
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
    try {
      const startedMs = Date.now();
      const mayCloseAtMs = app
        .get(GracefulShutdownModule)
        .beforeApplicationShutdown(signal)
        .then(() => Date.now());
      await jest.runAllTimersAsync();
      expect((await mayCloseAtMs) - startedMs).toBe(delayMs);
    } finally {
      jest.useRealTimers();
    }
    await app.close();
  });

  it('rejects a delay that exceeds the limit of timers', () => {
    expect(() => GracefulShutdownModule.forRoot({ delayMs: Number.POSITIVE_INFINITY })).toThrow('delayMs is Infinity');
  });
});
