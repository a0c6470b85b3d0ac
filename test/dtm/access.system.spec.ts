/** Who may use the port for clients of dtm if access control is on. */
import { SUCCESS, Wire } from './support/wire.js';

const key = (letter: string) => `assent_${letter.repeat(43)}`;
const basic = (password: string) => ({ authorization: `Basic ${Buffer.from(`any:${password}`).toString('base64')}` });
const environment = {
  ASSENT_AUTH: 'on',
  ASSENT_API_KEYS: `order:service=${key('o')},other:service=${key('p')},guest:service=${key('g')},eve:viewer=${key('v')}`,
};

describe('with access control, the port for clients of dtm', () => {
  let wire: Wire;
  beforeAll(async () => {
    wire = await Wire.start(environment);
  });
  afterAll(() => wire.stop());

  it('takes the password of the URL for a key, as clients send it', async () => {
    const saga = { ...wire.saga('mine', 'pay'), wait_result: true };
    expect((await wire.post('submit', saga)).status).toBe(401);
    expect((await wire.post('submit', saga, basic(key('x')))).status).toBe(401);
    expect((await wire.post('submit', saga, basic(key('v')))).status).toBe(403);
    expect(await wire.post('submit', saga, basic(key('o')))).toEqual(SUCCESS);
    expect(await wire.post('submit', saga, { authorization: `Bearer ${key('o')}` })).toEqual(SUCCESS);
  });

  it('shows a service only its own transactions, and payloads only to their owner', async () => {
    await wire.post('submit', { ...wire.saga('own', 'pay'), wait_result: true }, basic(key('o')));
    expect((await wire.get('query?gid=own', basic(key('o')))).body.branches).toMatchObject([
      {},
      { bin_data: expect.any(String) as string },
    ]);
    expect((await wire.get('query?gid=own', basic(key('p')))).body).toEqual({ transaction: null, branches: [] });
    expect(JSON.stringify((await wire.get('query?gid=own', basic(key('v')))).body)).not.toContain('bin_data');
    expect(await wire.post('submit', wire.saga('own', 'pay'), basic(key('p')))).toMatchObject({ status: 409 });
  });
});

it('without a key, clients can act as the one that the configuration names', async () => {
  const wire = await Wire.start({ ...environment, ASSENT_DTM_ANONYMOUS: 'guest' });
  expect(await wire.post('submit', { ...wire.saga('free', 'pay'), wait_result: true })).toEqual(SUCCESS);
  expect((await wire.get('query?gid=free', basic(key('g')))).body.transaction).toMatchObject({ status: 'succeed' });
  expect((await wire.get('query?gid=free', basic(key('o')))).body.transaction).toBeNull();
  expect((await wire.post('submit', wire.saga('wrong', 'pay'), basic(key('x')))).status).toBe(401);
  await wire.stop();
});
