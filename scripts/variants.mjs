/**
 * Builds a package's entry points for the tools that cannot use its ES modules as they are. `exports` in package.json
 * leads each tool to its variant. Node.js itself takes the ES modules, also for `require`.
 */
import { writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { bundle, natsPackages } from './bundler.mjs';
import { copyImported } from './copy-imported.mjs';

/** Its default export differs between `import`, `require`, Bun and Turbopack, so each variant contains it. */
const DIFF_PACKAGE = '@jest/diff-sequences';

const BUILTIN = '/builtin/';

/** Leads each `require` of one of Node's modules to a module that imports it, so that no `require` is left. */
const importBuiltins = {
  name: 'import-builtins',
  transform: (code) =>
    code
      .replace(/\brequire\(['"]([\w/]+)['"]\)/g, (call, name) =>
        isBuiltin(name) ? `require('${BUILTIN}${name}')` : call,
      )
      // tweetnacl asks before it calls.
      .replaceAll('typeof require', "'function'"),
  resolveId: (id) => (id.startsWith(BUILTIN) ? id : null),
  load: (id) => (id.startsWith(BUILTIN) ? `export * from 'node:${id.slice(BUILTIN.length)}';` : null),
};

/** Writes into `folder`. `entries` has the paths below `built`, without an ending. One of them is `client`. */
export async function buildVariants(built, folder, entries) {
  await buildCommonJs(built, join(folder, 'commonjs'), entries);
  await buildForBundlers(built, join(folder, 'for-bundlers'), entries.client);
  await buildForBrowsers(built, join(folder, 'for-browsers'));
}

/** For Jest, which has a `require` of its own, and for TypeScript's `module: commonjs` and `node16`. */
async function buildCommonJs(built, outDir, entries) {
  await bundle(outDir, {
    input: Object.fromEntries(Object.entries(entries).map(([name, path]) => [name, join(built, `${path}.js`)])),
    packages: [DIFF_PACKAGE],
    output: {
      format: 'cjs',
      strict: true,
      esModule: true,
      dynamicImportInCjs: false,
      entryFileNames: '[name].js',
      chunkFileNames: 'shared-[hash].js',
    },
  });
  // This file makes CommonJS of the declarations too.
  writeFileSync(join(outDir, 'package.json'), '{ "type": "commonjs" }\n');
  const declarations = Object.values(entries).map((path) => `${path}.d.ts`);
  try {
    copyImported(built, outDir, declarations);
  } catch (error) {
    // The quick build writes no declarations, and those of an earlier or interrupted build may be incomplete.
    if (error.code !== 'ENOENT') throw error;
  }
}

/**
 * nats.js is CommonJS, and esbuild leaves its `require('net')` in an ES bundle, where it fails. So bundlers for Node.js
 * get the client with nats.js inside, which imports Node's modules.
 */
function buildForBundlers(built, outDir, client) {
  return bundle(outDir, {
    input: { client: join(built, `${client}.js`) },
    packages: [...natsPackages, DIFF_PACKAGE],
    plugins: [importBuiltins],
    output: { entryFileNames: '[name].js' },
  });
}

/** `browser` in package.json puts this in place of the one module that imports the diff package. */
function buildForBrowsers(built, outDir) {
  return bundle(outDir, {
    input: { edits: join(built, 'client/history/edits.js') },
    packages: [DIFF_PACKAGE],
    output: { entryFileNames: '[name].js' },
  });
}
