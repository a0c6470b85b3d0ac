/** Keeps the warnings that tests provoke on purpose out of the output, so that an unexpected one stands out. */

/** Hides the process warnings that contain one of these texts, for the tests of the enclosing file or `describe`. */
export function captureWarnings(...expected: readonly string[]): void {
  capture(process, 'emitWarning', expected);
}

/** The same for lines that are written with a method of `console`. */
export function captureConsole(method: 'warn' | 'error', ...expected: readonly string[]): void {
  capture(console, method, expected);
}

/** This is no spy of Jest, so that tests can add and restore their own. */
function capture<Method extends string>(target: Record<Method, unknown>, method: Method, expected: readonly string[]): void {
  let print: (...args: unknown[]) => void;
  beforeAll(() => {
    print = target[method] as typeof print;
    target[method] = (...args: unknown[]) => {
      if (!expected.some((text) => String(args[0]).includes(text))) print.apply(target, args);
    };
  });
  afterAll(() => {
    // The end of the suite would otherwise restore a test's spy to the replacement above.
    const current = target[method];
    if (jest.isMockFunction(current)) current.mockRestore();
    target[method] = print;
  });
}
