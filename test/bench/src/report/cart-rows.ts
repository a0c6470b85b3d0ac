/** The rows of the table of carts in docs/reference/performance.md. */
import type { Row, Shown } from './order-rows.js';

const formTitles = { whole: 'one branch', lines: 'a try for each line', parallel: 'those tries in parallel' };

export function cartRows(stage: string, lines: number, shown: Shown): readonly Row[] {
  return Object.entries(formTitles).map(([form, title]) => {
    const of = (figure: string, decimals?: number) => shown(`${stage}.${lines}.${form}.64.${figure}`, decimals);
    const counts = ['requests', 'statements', 'commits'].flatMap((cost) => [of(`assent.${cost}`, 1), of(`dtm.${cost}`, 1)]);
    const name = `${lines} ${lines === 1 ? 'line' : 'lines'}, ${title}`;
    return [name, of('assent.tx_per_s'), of('assent.ratio', 2), of('none.tx_per_s'), ...counts];
  });
}
