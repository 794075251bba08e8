#!/usr/bin/env node
/**
 * What npm runs in a clone where a package wants to be compiled. RocksDB's install script wants it whenever the
 * ready-made binary does not load, which takes ten minutes and a compiler; marking that binary takes none (see
 * bind-locally.mjs). Only where that does not help, npm's own node-gyp compiles.
 */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { bindPrebuilds } from '../bind-locally.mjs';

const loads = () => spawnSync('node-gyp-build-test', { stdio: 'ignore', shell: true }).status === 0;

/** There Quorate runs on @harperfast/rocksdb-js, which comes compiled. */
const hasOtherPackage = process.platform === 'linux' && process.arch === 'arm64';

/** Marks the ready-made binaries, and returns whether one of them works here. */
function tryPrebuilds() {
  const isBound = bindPrebuilds(process.cwd());
  return isBound && loads();
}

const hasBinary = hasOtherPackage ? true : tryPrebuilds();
if (!hasBinary) {
  const compiler = process.env.npm_config_node_gyp;
  if (compiler === undefined) {
    process.stderr.write('node-gyp: to be run by npm, which brings the real one\n');
    process.exit(1);
  }
  const done = spawnSync(process.execPath, [compiler, ...process.argv.slice(2)], { stdio: 'inherit' });
  process.exit(done.status ?? 1);
}
