/** The table of contents, which is also the sidebar of the site, is complete, and the guides stay short. */
import { readdirSync, readFileSync } from 'node:fs';

const MAX_WORDS = 50_000;
const GENERATED = ['api.md', 'command-line.md', 'configuration.md', 'errors.md', 'metrics.md'];
const INTERNALS = ['architecture.md', 'design.md', 'failpoints.md'];

const pages = readdirSync('docs').filter((file) => file.endsWith('.md'));
const read = (page: string) => readFileSync(`docs/${page}`, 'utf8');

describe('the manual', () => {
  it('lists every page once in its table of contents', () => {
    const listed = [...read('README.md').matchAll(/^- \[.+?\]\(([\w-]+\.md)\)/gm)].map(([, page]) => page);
    expect(['README.md', ...listed].sort()).toEqual([...pages].sort());
  });

  it('has at most 50,000 words of guides, counted like wc -w', () => {
    const guides = [...pages.filter((page) => ![...GENERATED, ...INTERNALS].includes(page)), '../deploy/README.md'];
    expect(guides.flatMap((page) => read(page).match(/\S+/g) ?? []).length).toBeLessThanOrEqual(MAX_WORDS);
  });

  it('has at most 1,300 words about performance', () => {
    expect(read('performance.md').match(/\S+/g)?.length).toBeLessThanOrEqual(1_300);
  });
});
