/** What a service says about contracts that it does not serve, because a class or a name was forgotten or mistyped. */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import { openSqlite } from '../../../test/support/data-sources.js';
import { type RunningService, runService } from '../../../test/support/running-service.js';
import { Action, SagaStep } from '../../index.js';

@SagaStep('theatre.forgotten', { compensate: 'none' })
export class Forgotten {
  @Action() act(): void {}
}

describe('a contract that the service does not serve', () => {
  let warn: jest.SpyInstance;
  let service: RunningService;
  beforeEach(async () => {
    warn = jest.spyOn(Logger.prototype, 'warn').mockReturnValue(undefined);
    service = await runService(await openSqlite()());
  });
  afterEach(async () => {
    await service.close();
    warn.mockRestore();
  });

  it('is named at boot if a class declares it and no module provides the class', () => {
    expect(warn.mock.calls).toContainEqual([
      'Forgotten declares "theatre.forgotten", but calls of it will fail: no module provides the class. Add it to "providers", unless you left it out on purpose.',
    ]);
  });

  it('is named when it is called, together with those that exist, and logged once', async () => {
    warn.mockClear();
    const detail =
      'There is no contract "theatre.seet" here. The contracts of this service: theatre.applause, theatre.curtain, theatre.print, theatre.seat.';
    for (const attempt of [1, 2]) {
      const answer = await service.call({ gid: randomUUID(), contract: 'theatre.seet', op: 'try', attempt });
      expect(answer).toMatchObject({ status: 404, body: { code: 'contract_unknown', detail } });
    }
    expect(warn.mock.calls).toEqual([[expect.objectContaining({ message: `Call rejected: contract_unknown: ${detail}` })]]);
  });
});
