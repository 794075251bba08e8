import { createRequire } from 'node:module';
import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import { installTools } from './scripts/install-tools.mjs';

// It needs TypeScript 6, so it is installed apart from the compiler.
const tseslint = createRequire(`${installTools('scripts/lint')}/`)('typescript-eslint');

const ON_ITS_OWN = 'ExpressionStatement > *, ForStatement > .init, ForStatement > .update';

/** Lines that do two things. */
const doubleLines = [
  {
    selector: "VariableDeclarator[id.type='ArrayPattern'] > ArrayExpression.init",
    message: 'Declare each variable on a line of its own.',
  },
  {
    selector: "AssignmentExpression[left.type='ArrayPattern'] > ArrayExpression.right",
    message: 'Assign each variable on a line of its own.',
  },
  {
    selector: `AssignmentExpression:not(${ON_ITS_OWN}, ArrowFunctionExpression > .body)`,
    message: 'Assign in a statement of its own, not inside an expression.',
  },
  {
    selector: `UpdateExpression:not(${ON_ITS_OWN})`,
    message: 'Count in a statement of its own, not inside an expression.',
  },
  {
    selector:
      "UnaryExpression[operator='void'] > :matches(LogicalExpression, ConditionalExpression, AssignmentExpression)",
    message: 'Write a statement instead of hiding it behind `void`.',
  },
  {
    selector: "ReturnStatement > UnaryExpression[operator='void']",
    message: 'Call first, and return on the next line.',
  },
];

const UNFINISHED = ['TODO', 'FIXME', 'XXX', 'HACK'];
const unfinished = `/\\b(${UNFINISHED.join('|')})\\b/`;

const bannedSyntax = [
  { selector: 'ExportDefaultDeclaration, TSExportAssignment', message: 'Use a named export.' },
  { selector: 'TSEnumDeclaration', message: 'Use a union of literals instead of an enum.' },
  {
    selector: `[raw=${unfinished}], TemplateElement[value.raw=${unfinished}], Identifier[name=${unfinished}]`,
    message: 'Finish the work, or remove the note.',
  },
];

const importedGlobals = {
  selector: 'ImportDeclaration > [local.name=/^(setTimeout|setInterval|setImmediate|Buffer|process)$/]',
  message: 'This import has the name of a confined global, and would hide its uses.',
};
const bannedOutsideTests = [...doubleLines, ...bannedSyntax, importedGlobals];

const builtInErrors = {
  selector: 'NewExpression[callee.name=/^((Type|Range|Syntax|Aggregate)?Error|DOMException)$/]',
  message: "The client's errors have an exported class and a code.",
};

const unscopedRequests = {
  // A keepalive is no request: it renews until it is stopped.
  selector:
    'CallExpression[callee.object.property.name=/^(kv|lease)$/]:not([callee.property.name=/^(keepAlive|toString)$/])' +
    ':not(CallExpression[callee.property.name="send"] *), ImportSpecifier[imported.name=/^(repeat|pauseAfter|paced)$/]',
  message: 'A recipe sends its requests through a Scope (client/scope/scope.ts).',
};

const ofClocks = ['Date.now', 'performance.now', 'setTimeout', 'setImmediate'];
const ofPrograms = ['Buffer', 'process', 'performance.now'];
/** These are confined to a few files, so that tests can replace them and machines/ stays pure. */
const confined = [...ofClocks, 'setInterval', 'Math.random', 'Buffer', 'process'];

/** The last row that fits a file counts. */
const allowedGlobals = {
  '**/*': [],
  '{store,transport}/**/*': ['Buffer'],
  // A dial times real sockets, with their own timers.
  'transport/nats/dial/**/*': ['Buffer', 'performance.now'],
  '{server,doctor,replica,cli,inspector,test-kit,scripts}/**/*': ofPrograms,
  'server/system/clock': [...ofPrograms, ...ofClocks],
  'inspector/page/**/*': [...ofPrograms, 'Date.now'],
  'inspector/page/follow-feed': [...ofPrograms, 'setTimeout'],
  // The client has its own clock because it is installed without the rest.
  'client/clock': ofClocks,
  'client/arguments/options': ['process'],
  'client/convert/requests': ['Buffer'],
  'examples/**/*': ['Buffer', 'process', 'Date.now'],
};

/** Bans the other globals, as values and as types. */
function allowOnly([files, allowed]) {
  const message = 'Take it as an argument, or see allowedGlobals in eslint.config.js.';
  const banned = confined.filter((name) => !allowed.includes(name));
  const names = banned.filter((name) => !name.includes('.'));
  const properties = banned.map((name) => (name.includes('.') ? name.split('.') : ['globalThis', name]));
  return {
    files: [`${files}.{ts,tsx}`],
    ignores: ['test/**'],
    rules: {
      'no-restricted-globals': ['error', ...names.map((name) => ({ name, message }))],
      'no-restricted-properties': ['error', ...properties.map(([object, property]) => ({ object, property, message }))],
      '@typescript-eslint/no-restricted-types': [
        'error',
        { types: Object.fromEntries(names.map((name) => [name, message])) },
      ],
    },
  };
}

export default defineConfig(
  { ignores: ['.cache/**', 'dist/**', 'reference/**', 'site/**', 'node_modules/**', 'data/**', 'test-artefacts/**'] },
  { linterOptions: { noInlineConfig: true } },
  js.configs.recommended,
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [...tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
      '@typescript-eslint/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
      '@typescript-eslint/require-await': 'off',
      '@typescript-eslint/no-non-null-assertion': 'error',
      'no-restricted-syntax': ['error', ...bannedSyntax],
      'no-warning-comments': ['error', { terms: UNFINISHED, location: 'anywhere' }],
      'max-len': ['error', 120],
      // A file is split by subject. Its limit only catches one that nobody has looked at as a whole.
      'max-lines': ['error', 450],
      'max-lines-per-function': ['error', { max: 80, IIFEs: true }],
    },
  },
  {
    ignores: ['test/**'],
    rules: {
      'no-restricted-syntax': ['error', ...doubleLines],
      'no-sequences': ['error', { allowInParentheses: false }],
      'one-var': ['error', 'never'],
    },
  },
  {
    files: ['**/*.ts', '**/*.tsx'],
    ignores: ['test/**'],
    rules: { 'no-restricted-syntax': ['error', ...bannedOutsideTests] },
  },
  {
    files: ['client/**/*.ts'],
    // Its error only ends a search, and is caught there.
    ignores: ['client/history/edits.ts'],
    rules: { 'no-restricted-syntax': ['error', ...bannedOutsideTests, builtInErrors] },
  },
  {
    files: ['client/recipes/**/*.ts'],
    rules: { 'no-restricted-syntax': ['error', ...bannedOutsideTests, builtInErrors, unscopedRequests] },
  },
  ...Object.entries(allowedGlobals).map(allowOnly),
  {
    // Tables that are read from top to bottom, and better in one piece.
    files: ['common/raft-types.ts', 'common/api/errors.ts', 'store/ports.ts', 'client/types.ts'],
    rules: { 'max-len': 'off', 'max-lines': 'off' },
  },
  {
    // A chart is one table, however long.
    files: ['**/*.machine.ts'],
    rules: { 'max-lines-per-function': 'off' },
  },
  {
    // The build checks the tests' types. The rules that need them would check them all again.
    files: ['test/**/*.ts'],
    extends: [tseslint.configs.disableTypeChecked],
    rules: {
      'max-lines': ['error', 600],
      'max-lines-per-function': 'off',
    },
  },
  {
    files: ['**/*.mjs', '**/*.cjs', '**/*.js'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly' } },
  },
  { files: ['deploy/bin/*.js'], languageOptions: { sourceType: 'commonjs' } },
);
