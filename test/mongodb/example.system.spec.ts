/** The checkout on real processes, as the README of `examples/mongodb` starts it. */
import { runCommand } from '../outside/support/command.js';
import { describeOnMongo } from './support/shop.js';

const { NODE_ENV: _, NODE_OPTIONS: __, FORCE_COLOR: ___, MONGODB_URL: ____, ...env } = process.env;

describeOnMongo('the example', () => {
  it('buys once for a repeated order, and sells exactly 20 units to 30 customers', async () => {
    const output = await runCommand('bash', ['-c', 'npm run --silent example -- mongodb --once 2>&1'], { cwd: '.', env });
    expect(output.split('\n')).toEqual(
      expect.arrayContaining([
        'Ada orders 2 x tea: 201 {"status":"placed"}',
        'Ada sends the same order again: 201 {"status":"placed"}',
        '20 of 30 orders of coffee: 201 {"status":"placed"}',
        '10 of 30 orders of coffee: 409 {"statusCode":409,"code":"OUT_OF_STOCK","message":"coffee is sold out"}',
        'coffee: 0 available, 0 reserved',
        'tea: 98 available, 0 reserved',
        expect.stringMatching(/^Published order\/order\.placed\//),
      ]),
    );
    expect(output).not.toMatch(/warn|error/i);
  });
});
