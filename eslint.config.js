import js from '@eslint/js';
import tseslint from 'typescript-eslint';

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

export default tseslint.config(
  { ignores: ['.cache/**', 'dist/**', 'reference/**', 'site/**', 'node_modules/**', 'data/**', 'test-artefacts/**'] },
  js.configs.recommended,
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [...tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
      '@typescript-eslint/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
      '@typescript-eslint/require-await': 'off',
      'max-lines-per-function': ['error', { max: 80, skipBlankLines: true, skipComments: true }],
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
    // A chart is one table, however long.
    files: ['**/*.machine.ts'],
    rules: { 'max-lines-per-function': 'off' },
  },
  {
    files: ['test/**/*.ts'],
    rules: { '@typescript-eslint/no-floating-promises': 'off', 'max-lines-per-function': 'off' },
  },
  {
    files: ['**/*.mjs', '**/*.js'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly' } },
  },
);
