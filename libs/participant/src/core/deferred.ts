/** Stands in for an object that does not exist yet, or never will. */

/** Passes each call on to the object that `open` supplies, so all methods must be asynchronous. The members of `known` need no object. */
export function deferred<Target extends object>(
  open: () => Partial<Target> | Promise<Partial<Target>>,
  known: Partial<Target> = {},
): Target {
  const call = async (name: string, given: unknown[]): Promise<unknown> => {
    const opening = open();
    // Once the object exists, calls keep their order with the caller's other operations.
    const target = opening instanceof Promise ? await opening : opening;
    return Reflect.apply(Reflect.get(target, name) as () => unknown, target, given) as unknown;
  };
  return new Proxy(known as Target, {
    get(_, name) {
      const isKnown = typeof name !== 'string' || name in known || NO_METHODS.test(name);
      return isKnown ? Reflect.get(known, name) : (...given: unknown[]) => call(name, given);
    },
  });
}

/** The methods that promises, serializers and Nest look for on any object. */
const NO_METHODS = /^(?:then|toJSON|(?:on|before)(?:Module|Application)\w+)$/;
