/** Generated tests try their first seeds in every run, and further ones in the matrix. */
import { itInMatrix } from './databases.js';

/** Declares `test` for each seed from 1 to `inMatrix`, of which those up to `always` belong to every run. The title shows the seed as `%i`. */
export function itForSeeds(
  { always, inMatrix }: { readonly always: number; readonly inMatrix: number },
  title: string,
  test: (seed: number) => Promise<void>,
): void {
  const seeds = Array.from({ length: inMatrix }, (_, index) => index + 1);
  it.each(seeds.slice(0, always))(title, test);
  itInMatrix.each(seeds.slice(always))(title, test);
}
