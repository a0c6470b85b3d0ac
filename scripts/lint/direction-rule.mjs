/** The lint rule for imports between libraries and apps, by the table in `import-table.mjs`. */
import { problemOfImport } from './import-table.mjs';

export const direction = {
  meta: {
    type: 'problem',
    schema: [],
    messages: {
      direction: '{{from}} may not depend on {{to}}: dependencies point apps -> adapters -> engine -> protocol.',
      pastTheDoor: '"{{source}}" is internal: import from {{door}}.',
      onlyPart: '{{from}} may not import "{{source}}". Of that library, it may import only {{permitted}}.',
      ownName: '"{{source}}" is the library of this file: import by path.',
      outside: '{{from}} may not import "{{source}}": its callers must provide what it needs.',
    },
  },
  create(context) {
    const judge = (node, source) => {
      if (source?.type !== 'Literal' || typeof source.value !== 'string') return;
      const problem = problemOfImport(context.cwd, context.filename, source.value);
      if (problem !== null) context.report({ node, ...problem });
    };
    return {
      ImportDeclaration: (node) => judge(node, node.source),
      ExportNamedDeclaration: (node) => judge(node, node.source),
      ExportAllDeclaration: (node) => judge(node, node.source),
      ImportExpression: (node) => judge(node, node.source),
      TSImportType: (node) => judge(node, node.source),
      'CallExpression[callee.name="require"]': (node) => judge(node, node.arguments[0]),
    };
  },
};
