/** Joins compiled modules into a few files, for Node.js. */
import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, relative } from 'node:path';
import { build } from 'vite';

/** Modules find files relative to their own URL, so each keeps the one it was compiled to. */
const keepModuleUrls = (outDir) => ({
  name: 'keep-module-urls',
  transform: (code, path) =>
    replaceInLines(code, 'import.meta.url', `new URL(${JSON.stringify(relative(outDir, path))}, import.meta.url).href`),
});

/** The result of a transform that moves no line, so that the module's map still holds. */
export const replaceInLines = (code, text, replacement) => ({ code: code.replaceAll(text, replacement), map: null });

/** Without the compiler's maps, those of the bundle would lead only to dist/. */
const readMaps = {
  name: 'read-maps',
  load(path) {
    if (path.includes('/node_modules/') || !existsSync(`${path}.map`)) return null;
    return { code: readFileSync(path, 'utf8'), map: readFileSync(`${path}.map`, 'utf8') };
  },
};

/** nats.js, with the modules of it that are imported by their paths, and its own packages. */
export const natsPackages = [
  'nats',
  'nats/lib/nats-base-client/internal_mod.js',
  'nats/lib/src/node_transport.js',
  'nkeys.js',
  'tweetnacl',
];

const isPackage = (name) => !name.startsWith('.') && !isAbsolute(name);

/** Of the packages, only those in `packages` are bundled. */
export const bundle = (outDir, { input, output, packages = [], plugins = [], sourcemap = false }) =>
  build({
    configFile: false,
    logLevel: 'warn',
    plugins: [...plugins, keepModuleUrls(outDir), sourcemap && readMaps],
    ssr: { noExternal: packages },
    build: {
      ssr: true,
      outDir,
      emptyOutDir: true,
      sourcemap,
      target: 'node26',
      license: packages.length > 0 && { fileName: 'LICENSES.md' },
      rolldownOptions: {
        input,
        // On a slow machine, this would warn a newcomer about the time that reading the maps takes.
        checks: { bundlerTimings: false },
        external: (name) => isPackage(name) && !packages.includes(name),
        output: { ...output, sourcemapExcludeSources: true },
      },
    },
  });
