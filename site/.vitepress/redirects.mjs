/** Keeps the links in released messages and alert rules working, with their anchors, on any static host and below any base path. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

const read = (file) => JSON.parse(readFileSync(new URL(file, import.meta.url), 'utf8'));

/** Both files give their targets as `page` or `page#anchor`. */
const moved = read('redirects.json');
/** For each page, the targets of the anchors that it has lost. */
const movedSections = read('moved-sections.json');

const addressFrom = (page, target) => posix.relative(posix.dirname(page), target.replace(/^[^#]+/, '$&.html'));

/** A JavaScript expression for the present address of the section that the browser has asked for, if that has moved. */
function movedSectionOf(page) {
  const sections = Object.entries(movedSections[page] ?? {}).map(([anchor, target]) => [`#${anchor}`, addressFrom(page, target)]);
  return `${JSON.stringify(Object.fromEntries(sections))}[location.hash]`;
}

function redirectingPage(former, present) {
  const address = addressFrom(former, present);
  const [file] = address.split('#');
  return `<!doctype html>
<title>This page has moved</title>
<link rel="canonical" href="${file}">
<script>location.replace(${movedSectionOf(former)} ?? (location.hash ? '${file}' + location.hash : '${address}'))</script>
<a href="${address}">This page has moved.</a>
`;
}

/** The tags with which a page that still exists forwards its moved sections. */
export function forwardingTags(path) {
  const page = path.replace(/^docs\/|\.md$/g, '');
  if (movedSections[page] === undefined) return [];
  return [['script', {}, `{ const address = ${movedSectionOf(page)}; if (address) location.replace(address); }`]];
}

export function writeRedirects(outDir) {
  for (const [former, present] of Object.entries(moved)) {
    const file = join(outDir, 'docs', `${former}.html`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, redirectingPage(former, present));
  }
}
