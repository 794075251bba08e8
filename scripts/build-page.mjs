/**
 * `build-page.mjs [FOLDER OUTPUT]` builds a page into plain files, which any server can hand out. The default is the
 * inspector's page, into dist/inspector/page/.
 */
import { appendFileSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import react from '@vitejs/plugin-react';
import { build } from 'vite';

const here = dirname(fileURLToPath(import.meta.url));
const page = resolve(process.argv[2] ?? join(here, '..', 'inspector', 'page'));
const outDir = resolve(process.argv[3] ?? join(here, '..', 'dist', 'inspector', 'page'));
const documents = readdirSync(page).filter((name) => name.endsWith('.html'));

const { output } = await build({
  configFile: false,
  root: page,
  // Works under any base path.
  base: './',
  plugins: [react()],
  logLevel: 'warn',
  build: {
    outDir,
    emptyOutDir: false,
    license: { fileName: 'LICENSES.md' },
    target: 'es2022',
    rolldownOptions: { input: documents.map((name) => join(page, name)) },
    // The page's policy allows files of its own origin alone: nothing inline, nothing as data.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // The layout engine is one file of 1.5 MB, loaded once, from the same machine.
    chunkSizeWarningLimit: 2000,
  },
});

// Removes only the earlier bundle: tsc writes the modules that tests import into the same folder.
for (const name of readdirSync(join(outDir, 'assets'))) {
  if (!output.some(({ fileName }) => fileName === `assets/${name}`)) rmSync(join(outDir, 'assets', name));
}

// The licence of elkjs asks that whoever gets the built code is told where its sources are.
appendFileSync(
  join(outDir, 'LICENSES.md'),
  '\n# Sources\n\nThe source code of elkjs is available under the EPL-2.0 at https://github.com/kieler/elkjs, ' +
    'and that of the Eclipse Layout Kernel in it at https://github.com/eclipse/elk.\n',
);
