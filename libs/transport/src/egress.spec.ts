import { EgressPolicy } from './egress.js';

it('reports a URL that may not be called each time, and permits the others however many there are', () => {
  const denied: string[] = [];
  const policy = new EgressPolicy({
    allowLoopback: false,
    allowedOrigins: ['http://shop.test', 'http://127.0.0.1:8080'],
    onDenied: (host) => denied.push(host),
  });
  for (let number = 0; number < 2_500; number += 1) expect(policy.checkUrl(`http://shop.test/orders/${number % 1_250}`)).toBeNull();
  for (const url of ['http://other.test/', 'http://127.0.0.1:8080/', 'http://shop.test/#a']) {
    const problems = [policy.checkUrl(url), policy.checkUrl(url)];
    expect(problems).toEqual([expect.objectContaining({ detail: expect.any(String) }), problems[0]]);
  }
  expect(denied).toEqual(['other.test', 'other.test', '127.0.0.1', '127.0.0.1', 'shop.test', 'shop.test']);
});

describe('the policy for listed participants', () => {
  const lookup = (_host: string, _options: object, done: (error: null, address: string, family: number) => void) =>
    done(null, '127.0.0.1', 4);
  const listed = ['http://localhost:1', 'http://[::1]:2', 'http://shop.example', 'http://169.254.169.254', 'nats:'];
  const policy = new EgressPolicy({ allowLoopback: false, allowedOrigins: [], lookup }).forListed(listed);
  const resolves = (host: string) => new Promise((resolve) => policy.lookup(host, {}, (error) => resolve(error === null)));

  it('allows the loopback addresses that are listed, and no others', () => {
    expect(['[::1]', '127.0.0.1', '169.254.169.254'].map((host) => policy.checkHost(host) === null)).toEqual([true, false, false]);
  });

  it('lets localhost resolve to loopback, but no other listed name', async () => {
    expect([await resolves('localhost'), await resolves('shop.example')]).toEqual([true, false]);
  });
});
