/**
 * Restricts esbuild's `keepNames` to classes. That option also redefines the name of every closure each time it is created, which took a
 * tenth of the coordinator's CPU time.
 */

/** Classes name themselves in a static block. A limit on the length of lines can put a line break between any two tokens. */
const OF_CLASS = /\bstatic\s*\{\s*__name\(\s*this,\s*("(?:[^"\\]|\\\n)*")\s*\)/g;
const HELPER = /\b__name\s*=\s*\(\s*target,\s*value\s*\)\s*=>\s*__defProp\([^)]*\)/;

/** Takes and returns the texts of a bundle's files. Throws if esbuild no longer writes what this function expects. */
export function withNamesOfClassesOnly(texts) {
  const named = texts.map((text) => text.replaceAll(OF_CLASS, 'static{Object.defineProperty(this,"name",{value:$1,configurable:true})'));
  const isUnderstood = named.some((text) => HELPER.test(text)) && !named.some((text) => /\b__name\(\s*this\b/.test(text));
  if (!isUnderstood) throw new Error('esbuild has changed the code that it writes for keepNames. Adapt scripts/pack/class-names.mjs.');
  return named.map((text) => text.replace(HELPER, '__name=(target)=>target'));
}
