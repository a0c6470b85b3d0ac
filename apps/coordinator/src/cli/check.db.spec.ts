/** `assent check` against a service of the shop, and against one that breaks a rule. */
import { createSqliteDatabase, type TemporaryDatabase } from '@assent/testing';
import { type Fault, HandwrittenHotel, KEY } from '../../../../libs/testing/test/handwritten-hotel.js';
import { type Ended, runCommand } from '../../../../test/support/coordinator/run-command.js';
import { inventoryKey, RunningInventory } from '../../../inventory/test/running-inventory.js';

const check = (args: readonly string[], environment = {}) => runCommand(environment, 'check', ...args);

describe('assent check', () => {
  describe('against the inventory', () => {
    let database: TemporaryDatabase;
    let inventory: RunningInventory;
    beforeAll(async () => {
      database = await createSqliteDatabase();
      inventory = await RunningInventory.start(database.url);
      await inventory.stockUp('tea', 900);
    });
    afterAll(async () => {
      await inventory.stop();
      await database.drop();
    });

    const linesOf = (quantity: number) => JSON.stringify({ lines: [{ sku: 'tea', quantity }] });

    it('finds nothing wrong', async () => {
      const { baseUrl } = inventory;
      const payloads = ['--payload', linesOf(1), '--refused', linesOf(1_000)];
      const run = await check([baseUrl, 'inventory.reserve', ...payloads, '--observe', `${baseUrl}/stock/tea`, '--restart', 'true'], {
        INVENTORY_KEY: inventoryKey,
      });
      expect(run).toMatchObject({ code: 0, complaint: '' });
      expect(run.lines.join('\n').match(/^ok {7}/gm)).toHaveLength(8);
    });

    it('delivers a saga step, as the coordinator does after a pivot', async () => {
      const { baseUrl } = inventory;
      const options = ['--payload', linesOf(1), '--observe', `${baseUrl}/stock/tea`, '--key', inventoryKey];
      const { lines } = await check([baseUrl, 'inventory.deduct', ...options]);
      expect(lines).toContain('ok       a saga step after a pivot is delivered once');
    });
  });

  describe('against a service with a fault', () => {
    let hotel: HandwrittenHotel | undefined;
    afterEach(() => hotel?.stop());

    async function checkHotel(fault: Fault, ...options: string[]): Promise<Ended> {
      hotel = new HandwrittenHotel(fault);
      return check([await hotel.start(), 'hotel.room', '--payload', '{"rooms":1}', '--key', KEY, ...options]);
    }

    it('says what is wrong and why it matters', async () => {
      const run = await checkHotel('fails to cancel what it never tried');
      expect(run).toMatchObject({ code: 1, complaint: expect.stringMatching(/^assent: hotel.room breaks 2 rules.$/) });
      expect(run.lines.join('\n')).toMatch(
        /^FAILED {3}a rollback without .*\n {9}What is wrong: {2}The first "cancel".*\n {9}Why it matters: The coord/m,
      );
      expect(run.lines.join('\n')).toMatch(/^skipped {2}a refusal has no effect and is final \(needs the option "refused"/m);
    });

    it('counts a rule that it cannot check as skipped', async () => {
      const { lines } = await checkHotel('keeps its barrier in memory');
      expect(lines.join('\n')).toMatch(/^skipped {2}a call that is interrupted .*\(needs the option "observe"\)$/m);
      expect(lines).toContain('\n5 passed, 0 failed, 4 skipped');
    });

    it('prints JSON', async () => {
      const { code, lines } = await checkHotel('believes every caller', '--json');
      const failed = { name: 'forged_calls', outcome: 'failed', fault: expect.stringContaining('was answered 204, not 401') };
      expect(code).toBe(1);
      expect(JSON.parse(lines.join('\n'))).toMatchObject({
        contract: 'hotel.room',
        passed: false,
        checks: expect.arrayContaining([expect.objectContaining(failed)]),
      });
    });
  });

  it.each([
    [['localhost:4311', 'hotel.room', '--payload', '{}'], /"localhost:4311" is not the base URL of a service/],
    [['http://localhost:4311', 'room', '--payload', '{}'], /"room" is not a contract/],
    [['http://localhost:4311', 'hotel.room', '--payload', '{', '--key', KEY], /\{ is not JSON\. Put it in single quotes/],
    [['http://localhost:4311', 'hotel.room', '--payload', '[]', '--key', KEY], /--payload must be a JSON object, but is \[\]/],
    [['http://localhost:4311', 'hotel.room', '--payload', '{}'], /The key of "hotel" is missing. Pass --key, or set HOTEL_KEY/],
    [['http://localhost:4311', 'hotel.room', '--payload', '{}', '--key', 'x'], /The key of "hotel" is invalid/],
  ])('explains wrong arguments: %j', async (args, text) => {
    expect(await check(args)).toMatchObject({ code: 2, complaint: expect.stringMatching(text) });
  });

  it('says in one sentence that the service does not answer', async () => {
    const run = await check(['http://127.0.0.1:1', 'hotel.room', '--payload', '{}', '--key', KEY]);
    expect(run).toMatchObject({
      code: 1,
      lines: [],
      complaint: expect.stringMatching(/^assent: http:\/\/127.0.0.1:1 got no answer.*Start the service/),
    });
  });
});
