/** The manual as a VitePress site. Pages keep their paths in the repository, so the same relative links work in both places. */
import { cpSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { slug } from 'github-slugger';
import { withMermaid } from 'vitepress-plugin-mermaid';
import { miniSearch } from './search.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const { description, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** The sections and links of the table of contents. VitePress expands the section of the current page. */
const sidebar = readFileSync(join(root, 'docs/README.md'), 'utf8')
  .split(/^## /m)
  .slice(1)
  .map((section) => ({
    text: section.split('\n')[0],
    collapsed: true,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, page]) => ({ text, link: posix.join('/docs', page) })),
  }));

/** VitePress checks and copies only pages and images. Other linked files, such as examples, are served as plain text. */
const linkedFiles = new Set();

function linkToFile(link, page) {
  const href = link.attrGet('href');
  if (/^(\w+:|#)|\.md(#|$)/.test(href)) return;
  const file = posix.join(posix.dirname(page), href);
  if (!statSync(join(root, file), { throwIfNoEntry: false })?.isFile()) throw new Error(`Dead link in ${page}: ${href} is not a file`);
  linkedFiles.add(file);
  link.attrSet('href', `${href}.txt`);
  link.attrSet('target', '_blank');
}

function adaptTokens({ tokens, env }) {
  for (const token of tokens.flatMap(({ children }) => children ?? [])) {
    if (token.type === 'link_open') linkToFile(token, env.relativePath);
    // Vue would evaluate it.
    if (token.type === 'code_inline' && token.content.includes('{{')) token.attrSet('v-pre', '');
  }
}

/** The examples and the reference tables are wider than the default theme's column. */
const STYLE = `:root:root { --vp-layout-max-width: 1680px; --vp-code-font-size: 0.82em; }
  #app .VPDoc .content-container { max-width: none; }
  @media (min-width: 960px) { #app [class*='language-']:not(.language-text) code { white-space: pre-wrap; } }
  #app .mermaid p { line-height: 1.5; }`;

export default withMermaid({
  title: 'Assent',
  description,
  head: [['style', {}, STYLE]],
  srcDir: '..',
  srcExclude: ['{apps,coverage,libs,scripts,site,test}/**', '**/generated/**'],
  outDir: 'dist',
  cacheDir: 'node_modules/.cache',
  rewrites: { 'README.md': 'index.md' },
  ignoreDeadLinks: 'localhostLinks',
  markdown: { anchor: { slugify: slug }, attrs: { disable: true }, config: (md) => md.core.ruler.push('manual', adaptTokens) },
  // The pages are outside this folder, so they would not find its packages.
  vite: { resolve: { alias: { vue: join(root, 'site/node_modules/vue') } }, build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    nav: [
      { text: 'Contents', link: '/docs/README' },
      { text: version, link: '/CHANGELOG' },
    ],
    sidebar,
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch } },
  },
  buildEnd({ outDir }) {
    for (const file of linkedFiles) cpSync(join(root, file), join(outDir, `${file}.txt`));
  },
});
