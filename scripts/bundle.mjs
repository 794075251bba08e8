/**
 * Joins the compiled modules of `quorate` and `quoratectl` into a few files in dist/bundle/, which deploy/bin/ starts.
 * Finding and linking some hundred modules would take a large part of each start. Then it builds the variants of the
 * package's entry points.
 */
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { bundle, natsPackages, replaceInLines } from './bundler.mjs';
import { buildVariants } from './variants.mjs';

const dist = fileURLToPath(new URL('../dist', import.meta.url));
/** The programs stay as they are until all of them are built. */
const staging = join(dist, '.bundle-staged');

/** A bundler does not follow `createRequire`. It follows `require`, and still runs the package at its first use. */
const plainRequire = {
  name: 'plain-require',
  transform: (code) => replaceInLines(code, 'createRequire(import.meta.url)(', 'require('),
};

/** An import of this module opens the standard streams, which makes a shared pipe non-blocking. commander has one. */
const globalProcess = {
  name: 'global-process',
  transform: (code) => replaceInLines(code, "import process from 'node:process';", ''),
};

const packages = ['@jest/diff-sequences', '@msgpack/msgpack', 'commander', 'sorted-btree', 'xstate', 'yaml'];

const options = {
  // The package has these maps too, for the stacks in the log.
  sourcemap: true,
  packages: [...packages, ...natsPackages, 'reflect-metadata', 'tslib', 'tsyringe'],
  plugins: [plainRequire, globalProcess],
  output: { comments: false, chunkFileNames: '[name].js' },
};

const servers = { quorate: join(dist, 'cli', 'main.js'), 'quorate-etcd': join(dist, 'cli', 'quorate-etcd', 'main.js') };
await bundle(staging, { ...options, input: servers });
// Apart, because the many files that it would share with the servers slow its start.
await bundle(join(staging, 'ctl'), { ...options, input: { main: join(dist, 'cli', 'quoratectl', 'main.js') } });

rmSync(join(dist, 'bundle'), { recursive: true, force: true });
renameSync(staging, join(dist, 'bundle'));

await buildVariants(dist, dist, {
  client: 'client/index',
  testing: 'test-kit/testing/index',
  machines: 'machines/index',
});
