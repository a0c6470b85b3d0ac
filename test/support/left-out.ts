/**
 * Declares tests that belong to a longer run than this one. They are skipped, and their title names the setting that runs them, by which
 * `run-reporter.mjs` tells them from tests that cannot run on this machine.
 */

/** A value of `ASSENT_TEST_DATABASES`. */
type LongerRun = 'each' | 'all';

type Declare = (title: string, ...rest: unknown[]) => void;

export const describeLeftTo = (run: LongerRun): jest.Describe => marking(describe.skip, run);
export const itLeftTo = (run: LongerRun): jest.It => marking(it.skip, run);

function marking<Skip extends jest.Describe | jest.It>(skip: Skip, run: LongerRun): Skip {
  const marked =
    (declare: Declare): Declare =>
    (title, ...rest) =>
      declare(`${title} [ASSENT_TEST_DATABASES=${run}]`, ...rest);
  const each = (table: readonly unknown[]) => marked(skip.each(table) as Declare);
  return Object.assign(marked(skip as Declare), { each }) as unknown as Skip;
}
