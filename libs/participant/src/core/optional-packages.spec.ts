/** What a participant says if a package that it needs only for some options is not installed. */
import { loadWith, natsPackages } from './optional-packages.js';

const missing = (name: string) => Object.assign(new Error(`Cannot find package '${name}'`), { code: 'ERR_MODULE_NOT_FOUND' });

it('A missing optional package is reported with the command that installs it', async () => {
  const loading = loadWith(natsPackages, 'The option "nats"', () => Promise.reject(missing('@nats-io/jetstream')));
  await expect(loading).rejects.toThrow(
    'The option "nats" needs packages that are not installed. Run: npm install @nats-io/transport-node @nats-io/jetstream',
  );
});

it('Another error while loading is thrown unchanged', async () => {
  const error = missing('something-else');
  await expect(loadWith(natsPackages, 'The option "nats"', () => Promise.reject(error))).rejects.toBe(error);
});
