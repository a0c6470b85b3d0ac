/** The lint rules that forbid importing the values of some modules. Unlike `no-restricted-imports`, they permit types and `import()`. */
const noValues = (message) => ({
  meta: { type: 'problem', schema: [{ type: 'string' }], messages: { forbidden: message } },
  create(context) {
    const sources = new RegExp(context.options[0]);
    const isType = ({ importKind, exportKind }) => importKind === 'type' || exportKind === 'type';
    const judge = (node) => {
      const source = node.source?.value ?? '';
      const hasOnlyTypes = isType(node) || (node.specifiers?.length > 0 && node.specifiers.every(isType));
      if (sources.test(source) && !hasOnlyTypes) context.report({ node, messageId: 'forbidden', data: { source } });
    };
    return { ImportDeclaration: judge, ExportNamedDeclaration: judge, ExportAllDeclaration: judge };
  },
});

export const noStaticImport = noValues(
  'Not every application has the packages behind "{{source}}". Load it with import(), or import only its types.',
);

export const noSql = noValues(
  'This code also runs on databases without SQL. Use the port Storage, and import only types from "{{source}}".',
);
