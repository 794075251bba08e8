/** Joins compiled modules into a few files, for Node.js. */
import { isAbsolute, relative } from 'node:path';
import { build } from 'vite';

/** Modules find files relative to their own URL, so each keeps the one it was compiled to. */
const keepModuleUrls = (outDir) => ({
  name: 'keep-module-urls',
  transform: (code, path) =>
    code.replaceAll('import.meta.url', `new URL(${JSON.stringify(relative(outDir, path))}, import.meta.url).href`),
});

/** nats.js, with the modules of it that are imported by their paths, and its own packages. */
export const natsPackages = [
  'nats',
  'nats/lib/nats-base-client/parser.js',
  'nats/lib/nats-base-client/protocol.js',
  'nats/lib/src/node_transport.js',
  'nkeys.js',
  'tweetnacl',
];

const isPackage = (name) => !name.startsWith('.') && !isAbsolute(name);

/** Of the packages, only those in `packages` are bundled. */
export const bundle = (outDir, { input, output, packages = [], plugins = [] }) =>
  build({
    configFile: false,
    logLevel: 'warn',
    plugins: [...plugins, keepModuleUrls(outDir)],
    ssr: { noExternal: packages },
    build: {
      ssr: true,
      outDir,
      emptyOutDir: true,
      target: 'node20',
      license: packages.length > 0 && { fileName: 'LICENSES.md' },
      rolldownOptions: {
        input,
        external: (name) => isPackage(name) && !packages.includes(name),
        output,
      },
    },
  });
