/** The handle of a saga function of a standalone participant. */
import type { AssentClient, SagaHandle } from '@assent/client';
import { type Declared, newHandle, type TypedHandle } from '@assent/context';

/** Asks for the client only when a method is called, because a participant that only serves calls has none. */
export function sagaHandleOf(contract: string, declared: Declared, client: () => AssentClient): SagaHandle {
  const handle = newHandle('saga', contract, declared);
  const connected = (): SagaHandle => client().handle<TypedHandle<'saga'>>(handle);
  const methods: Omit<SagaHandle, keyof typeof handle> = {
    build: (...given) => connected().build(...given),
    run: async (...given) => connected().run(...given),
    start: async (...given) => connected().start(...given),
    signal: async (...given) => connected().signal(...given),
    get: async (...given) => connected().get(...given),
    wait: async (...given) => connected().wait(...given),
  };
  return Object.assign(handle, methods);
}
