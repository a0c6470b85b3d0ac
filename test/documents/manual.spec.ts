/** The table of contents, which is also the sidebar of the site, is complete. */
import { readdirSync, readFileSync } from 'node:fs';

const designPages = readdirSync('docs/design').map((file) => `design/${file}`);
const pages = [...readdirSync('docs'), ...designPages].filter((file) => file.endsWith('.md'));
const read = (page: string) => readFileSync(`docs/${page}`, 'utf8');

describe('the manual', () => {
  it('lists every page once in its table of contents', () => {
    const listed = [...read('README.md').matchAll(/^- \[.+?\]\(((?:design\/)?[\w-]+\.md)\)/gm)].map(([, page]) => page);
    expect(['README.md', ...listed].sort()).toEqual([...pages].sort());
  });
});
