/**
 * Joins the compiled modules of `quorate` and `quoratectl` into a few files in dist/bundle/, which deploy/bin/ starts.
 * Finding and linking some hundred modules would take a large part of each start.
 */
import { isAbsolute, join, relative } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { build } from 'vite';

const dist = fileURLToPath(new URL('../dist', import.meta.url));

/** Modules find files relative to their own URL, so each keeps the one it was compiled to. */
const keepModuleUrls = (outDir) => ({
  name: 'keep-module-urls',
  transform: (code, path) =>
    code.replaceAll('import.meta.url', `new URL(${JSON.stringify(relative(outDir, path))}, import.meta.url).href`),
});

/** A bundler does not follow `createRequire`. It follows `require`, and still runs the package at its first use. */
const plainRequire = {
  name: 'plain-require',
  transform: (code) => code.replaceAll('createRequire(import.meta.url)(', 'require('),
};

/** Of the packages, only those in `packages` are bundled. */
const bundle = (outDir, { input, output, packages = [], plugins = [] }) =>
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
        external: (name) => !name.startsWith('.') && !isAbsolute(name) && !packages.includes(name),
        output,
      },
    },
  });

const clientPackages = [
  '@msgpack/msgpack',
  'nats',
  'nats/lib/nats-base-client/protocol.js',
  'nats/lib/src/node_transport.js',
  'nkeys.js',
  'tweetnacl',
  'xstate',
];

await bundle(join(dist, 'bundle'), {
  input: { quorate: join(dist, 'cli', 'main.js'), 'quorate-etcd': join(dist, 'cli', 'quorate-etcd', 'main.js') },
  packages: [...clientPackages, 'reflect-metadata', 'sorted-btree', 'tslib', 'tsyringe'],
  output: { chunkFileNames: '[name].js' },
});

// CommonJS, because Node 20 cannot cache the compiled code of ES modules. It has the packages that a put needs.
await bundle(join(dist, 'bundle', 'ctl'), {
  input: {
    main: join(dist, 'cli', 'quoratectl', 'main.js'),
    launch: join(dist, 'cli', 'quoratectl', 'launch', 'launch.js'),
  },
  packages: [...clientPackages, '@jest/diff-sequences', 'commander', 'yaml'],
  plugins: [plainRequire],
  output: {
    format: 'cjs',
    strict: true,
    comments: false,
    dynamicImportInCjs: false,
    entryFileNames: '[name].cjs',
    chunkFileNames: '[name].cjs',
  },
});
