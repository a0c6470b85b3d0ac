/** Texts for operators: short, and in terms that can be searched for. Other tests compare the generated pages with the code. */
import { readFileSync } from 'node:fs';
import { rules } from '../deploy/support/alerts.js';

const LONGEST = 120;
const VAGUE = /\b(whoever|somebody|nobody|everybody|anybody|what is|what was)\b/i;

/** The last column of every table row that begins with a name in backticks. */
function helpIn(page: string): readonly (readonly [string, string])[] {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  return [...text.matchAll(/^\| `([^`]+)` \|.* \| ([^|]+) \|$/gm)].map(([, name = '', help = '']) => [name, help]);
}

describe('the help of metrics and variables', () => {
  it.each([...helpIn('metrics.md'), ...helpIn('configuration.md')])('is short and plain: %s', (_name, help) => {
    expect(help.length).toBeLessThanOrEqual(LONGEST);
    expect(help).not.toMatch(VAGUE);
  });
});

describe('the summaries of alerts', () => {
  it.each(rules.map(({ alert, annotations }) => [alert, annotations.summary] as const))('are short and plain: %s', (_alert, summary) => {
    expect(summary.length).toBeLessThanOrEqual(LONGEST);
    expect(summary).not.toMatch(VAGUE);
  });
});
