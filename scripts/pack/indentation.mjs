/** TypeScript always indents its output with four spaces. Tabs make the installed package half a megabyte smaller. */
import { createRequire } from 'node:module';

const ts = createRequire(import.meta.url)('typescript');

/** Takes code or declarations. Lines inside a literal are data, and stay as they are. */
export function indentWithTabs(text) {
  const literals = [];
  const file = ts.createSourceFile('compiled.ts', text, ts.ScriptTarget.Latest);
  const visit = (node) => {
    if (ts.isTemplateLiteral(node) || ts.isTemplateLiteralTypeNode(node) || ts.isStringLiteral(node)) {
      literals.push({ start: node.getStart(file), end: node.end });
    } else ts.forEachChild(node, visit);
  };
  visit(file);
  const isInLiteral = (at) => literals.some(({ start, end }) => start < at && at < end);
  return text.replace(/^(?: {4})+/gm, (spaces, at) => (isInLiteral(at) ? spaces : '\t'.repeat(spaces.length / 4)));
}
