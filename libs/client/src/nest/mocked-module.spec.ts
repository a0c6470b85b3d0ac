/** `AssentModule` in a testing module whose missing providers, including the optional ones, are mocked automatically. */
import { Test } from '@nestjs/testing';
import { AssentClient } from '../assent-client.js';
import { AssentModule } from './assent.module.js';

it('provides its client if every member of a mock is a function, as with createMock', async () => {
  const createMock = () => new Proxy({}, { get: (_target, key) => (key === 'then' ? undefined : jest.fn()) });
  const builder = Test.createTestingModule({ imports: [AssentModule.forRoot({ baseUrl: 'http://127.0.0.1:1' })] });
  const module = await builder.useMocker(createMock).compile();
  expect(module.get(AssentClient)).toBeInstanceOf(AssentClient);
  await module.close();
});
