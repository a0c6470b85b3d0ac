/**
 * Rules beyond Biome's quick checks: floating promises, incomplete switches, forbidden imports and import cycles (scripts/lint), and impure
 * code in the state machine.
 */
import js from '@eslint/js';
import globals from 'globals';
import tseslint from 'typescript-eslint';
import { noCycle } from './scripts/lint/cycle-rule.mjs';
import { direction } from './scripts/lint/direction-rule.mjs';

const assent = { rules: { direction, 'no-cycle': noCycle } };

const noDefaultExport = {
  selector: 'ExportDefaultDeclaration',
  message: 'Name what you export, so that it has one name everywhere.',
};

/** Randomness and time arrive in events or through ports, because the simulator could not replay a state machine that reads them itself. */
const timeAndChance = ['Date', 'performance', 'crypto', 'setTimeout', 'setInterval', 'setImmediate', 'clearTimeout', 'clearInterval'];
const world = ['process', 'console', 'fetch', 'require', 'globalThis', 'global'];
const forbid = (names, message) => names.map((name) => ({ name, message }));
const noChance = [{ object: 'Math', property: 'random', message: 'Randomness is passed in.' }];

/** Tests and their support code. */
const specs = ['**/*.spec.ts', 'test/**/*.ts', '{apps,libs}/*/test/**/*.ts', '{apps,libs}/*/src/testing/**/*.ts'];

/** Released migrations must not change: a changed value would reach only new installations. */
const migrations = ['**/migrations/**/*.ts', '**/*.migration.ts'];

/** Packages that the published libraries need only for some of their users, and the modules that import them. */
const optional = (group, message) => ['error', { patterns: [{ group, message, allowTypeImports: true }] }];

export default tseslint.config(
  {
    ignores: [
      '**/dist/**',
      '**/node_modules/**',
      'coverage/**',
      '.assent/**',
      'test/outside/nest-*/**',
      // Their types need packages that the root does not install.
      'examples/{nestjs,nest-prisma,hono-drizzle}/**',
      'test/clients/**/*.ts',
      'test/clients/.projects/**',
      'apps/console/src/data/types.ts',
    ],
  },
  { linterOptions: { noInlineConfig: true } },
  js.configs.recommended,
  {
    files: ['**/*.mjs'],
    languageOptions: { globals: globals.node },
  },
  {
    files: ['**/*.{ts,tsx,mjs}'],
    plugins: { assent },
    rules: {
      'assent/no-cycle': 'error',
      'max-lines': ['error', { max: 400 }],
      'max-lines-per-function': ['error', { max: 60 }],
      eqeqeq: 'error',
      'no-console': 'off',
    },
  },
  {
    files: ['**/*.{ts,tsx}'],
    extends: [tseslint.configs.recommendedTypeChecked],
    plugins: { assent },
    languageOptions: { parserOptions: { project: ['./tsconfig.json', './apps/console/tsconfig.json'] } },
    rules: {
      'assent/direction': 'error',
      'no-restricted-syntax': ['error', noDefaultExport],
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-floating-promises': 'error',
      '@typescript-eslint/no-misused-promises': 'error',
      '@typescript-eslint/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
      '@typescript-eslint/return-await': ['error', 'in-try-catch'],
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', ignoreRestSiblings: true }],
      '@typescript-eslint/require-await': 'off',
    },
  },
  {
    // Released programs leave the parameters of `useFactory` untyped, which only `any` permits.
    files: ['libs/client/src/former-names.ts'],
    rules: { '@typescript-eslint/no-explicit-any': 'off' },
  },
  {
    files: migrations,
    ignores: specs,
    rules: {
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              regex: '^(?!typeorm$|\\./|\\.\\./[\\w-]+\\.migration\\.js$)',
              message: 'A migration is frozen: it imports only typeorm and other frozen files, and states values literally.',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['libs/participant/src/**/*.ts'],
    ignores: [...specs, 'libs/participant/src/{transports/nats,service/stream}/**', 'libs/participant/src/service/event-stream.ts'],
    rules: {
      '@typescript-eslint/no-restricted-imports': optional(
        ['@nats-io/*', '@assent/nats', 'prom-client', 'fastify', '**/nats/branch-server.js', '**/event-stream.js', '**/stream/*.js'],
        'Not every participant has the packages behind this: load it by import(), as `loadWith` does.',
      ),
    },
  },
  {
    files: ['libs/client/src/**/*.ts'],
    ignores: [...specs, 'libs/client/src/nest/**'],
    rules: {
      '@typescript-eslint/no-restricted-imports': optional(['@nestjs/*', 'rxjs'], 'Only `assent/client/nest` needs Nest.'),
    },
  },
  {
    files: ['libs/protocol/src/**/*.ts'],
    ignores: specs,
    rules: {
      'no-restricted-globals': [
        'error',
        ...forbid([...timeAndChance, 'clearImmediate', 'queueMicrotask', 'structuredClone'], 'Time and randomness arrive inside events.'),
        ...forbid([...world, 'Buffer', 'Promise'], 'The protocol is pure: it computes, and touches nothing.'),
      ],
      'no-restricted-properties': ['error', ...noChance],
      'no-restricted-syntax': [
        'error',
        noDefaultExport,
        { selector: ':function[async=true]', message: 'The protocol is pure: nothing in it waits.' },
        { selector: 'AwaitExpression', message: 'The protocol is pure: nothing in it waits.' },
        {
          selector: 'TSTypeReference[typeName.name=/^(Promise|Date|Buffer)$/]',
          message: 'The protocol is pure: it computes, and touches nothing.',
        },
      ],
    },
  },
  {
    files: ['libs/engine/src/**/*.ts'],
    ignores: specs,
    rules: {
      'no-restricted-globals': [
        'error',
        ...forbid(timeAndChance, 'Time and chance come through the ports Clock and Random.'),
        ...forbid(world, 'The engine has no I/O of its own: everything comes through a port.'),
      ],
      'no-restricted-properties': ['error', ...noChance],
    },
  },
  {
    files: specs,
    plugins: { assent },
    rules: {
      'max-lines-per-function': 'off',
      'assent/direction': 'off',
      '@typescript-eslint/no-unsafe-argument': 'off',
      '@typescript-eslint/no-unsafe-assignment': 'off',
      '@typescript-eslint/no-unsafe-call': 'off',
      '@typescript-eslint/no-unsafe-member-access': 'off',
      '@typescript-eslint/no-unsafe-return': 'off',
      '@typescript-eslint/unbound-method': 'off',
    },
  },
  {
    // Jest requires default exports here.
    files: ['test/support/{global-setup,global-teardown,suite-environment}.ts', 'test/mutation/until-failure.ts'],
    rules: { 'no-restricted-syntax': 'off' },
  },
);
