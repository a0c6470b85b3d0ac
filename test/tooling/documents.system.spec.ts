/** Every link between documents, and every citation of one in the code, leads to a file and heading that exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';

interface Link {
  readonly from: string;
  readonly to: string;
}

const documents = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', ...markdownIn('docs'), ...markdownIn('deploy')];

function markdownIn(folder: string): readonly string[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return files.filter((file) => file.endsWith('.md')).map((file) => join(folder, file));
}

/** Pages and headings that comments and messages in the code cite. */
function citationsIn(folder: string): readonly Link[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const from = join(folder, entry.name);
    // Other suites install packages and create temporary projects in test/clients.
    if (entry.isDirectory()) return entry.name === 'node_modules' || entry.name.startsWith('.') ? [] : citationsIn(from);
    if (!/\.(ts|mjs)$/.test(entry.name)) return [];
    return [...readFileSync(from, 'utf8').matchAll(/\bdocs\/[a-z-]+\.md(?:#[a-z-]+)?/g)].map(([to]) => ({ from, to }));
  });
}

function linksOf(from: string): readonly Link[] {
  const text = readFileSync(from, 'utf8').replace(/```[\s\S]*?```/g, '');
  return [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, to = '']) => ({ from, to })).filter(({ to }) => !/^[a-z]+:/.test(to));
}

/** Files and folders of the code that a document names in backticks. */
function pathsNamedIn(from: string): readonly Link[] {
  return [...readFileSync(from, 'utf8').matchAll(/`((?:apps|libs|scripts|test)\/[\w./-]+)`/g)].map(([, to = '']) => ({ from, to }));
}

/** Anchors that are written out, and those that GitHub gives headings. */
function anchorsOf(file: string): readonly string[] {
  const text = readFileSync(file, 'utf8');
  const written = [...text.matchAll(/<a (?:id|name)="([^"]+)"/g)].map(([, anchor = '']) => anchor);
  const headings = [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return [...written, ...headings];
}

function leadsSomewhere({ to }: Link): boolean {
  const [path = '', anchor] = to.split('#');
  return existsSync(path) && (anchor === undefined || anchorsOf(path).includes(anchor));
}

describe('the documents', () => {
  it.each(documents.flatMap(linksOf))('$from links to $to, which exists', ({ from, to }) => {
    const [path = '', anchor] = to.split('#');
    const target = path === '' ? from : normalize(join(dirname(from), path));
    expect(existsSync(target)).toBe(true);
    if (anchor !== undefined) expect(anchorsOf(target)).toContain(anchor);
  });

  it('name existing files', () => {
    expect(documents.flatMap(pathsNamedIn).filter(({ to }) => !existsSync(to))).toEqual([]);
  });

  it('have the headings that the code cites', () => {
    const citations = ['apps', 'libs', 'scripts', 'test'].flatMap(citationsIn);
    expect(citations.filter((citation) => !leadsSomewhere(citation))).toEqual([]);
  });

  it('repeat in the README only code of the page that is tested', () => {
    const lead = /^## In your service$[\s\S]*?^## /m.exec(readFileSync('README.md', 'utf8'))?.[0] ?? '';
    const page = readFileSync('docs/getting-started.md', 'utf8');
    const blocks = [...lead.matchAll(/^```ts\n([\s\S]*?)^```$/gm)].map(([, block]) => block);
    expect(blocks.length).toBeGreaterThan(1);
    for (const block of blocks) expect(page).toContain(block);
    for (const [command] of lead.matchAll(/^np[mx] .*$/gm)) expect(page).toContain(command);
  });
});
