/** The table of contents, which is also the sidebar of the site, is complete, quotes are exact, and former addresses keep working. */
import { readFileSync } from 'node:fs';
import { pages, usersPages } from './pages.js';

describe('the manual', () => {
  it('lists every page for users once in its table of contents', () => {
    const contents = readFileSync('docs/README.md', 'utf8');
    const listed = [...contents.matchAll(/^- \[.+?\]\((\w[\w./-]+\.md)\)/gm)].map(([, page]) => page);
    expect(['README.md', ...listed].sort()).toEqual([...usersPages].sort());
  });

  it('leaves the pages of the internals to the guide for contributors', () => {
    const guide = readFileSync('CONTRIBUTING.md', 'utf8');
    const internals = pages.filter((page) => !usersPages.includes(page));
    expect(internals.filter((page) => !guide.includes(`](docs/${page})`))).toEqual([]);
  });

  it('quotes the files of the checkout example in its tutorial', () => {
    const tutorial = readFileSync('docs/start/two-services.md', 'utf8');
    const quotes = [...tutorial.matchAll(/^```ts\n(?:\/\/ (\S+)\n)?(.*?)^```/gms)];
    expect(quotes).not.toEqual([]);
    for (const [, path, code] of quotes) expect(readFileSync(`examples/checkout/${path}`, 'utf8')).toContain(code);
  });

  it('redirects only to pages that exist', () => {
    const targets = Object.values<string>(JSON.parse(readFileSync('site/.vitepress/redirects.json', 'utf8')));
    expect(targets.filter((target) => !pages.includes(`${target.split('#')[0]}.md`))).toEqual([]);
  });

  it('forwards the runbook links of the 40 alert rules that earlier releases installed', () => {
    const moved = JSON.parse(readFileSync('site/.vitepress/moved-sections.json', 'utf8'))['operations/repairs'];
    const runbooks = Object.entries(moved).filter(([anchor, target]) => target === `alerts#${anchor}`);
    expect(runbooks).toHaveLength(40);
  });
});
