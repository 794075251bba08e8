/** Chooses the npm package for RocksDB: `rocksdb` where it has a binary, else `@harperfast/rocksdb-js`. */
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type { RocksPackage } from '../../store/engine/rocks-engine.js';
import { realClock } from '../system/clock.js';
import { ConfigError } from '../config/config.js';
import { errorText } from '../errors/error-text.js';

/** Only the package that is needed is loaded. */
export async function loadRocksdb(wanted?: 'rocksdb' | 'rocksdb-js'): Promise<RocksPackage> {
  if (wanted === 'rocksdb-js') return loadRocksdbJs('');
  try {
    await requireBound('rocksdb');
    return (await import('../../store/engine/package-rocksdb.js')).rocksPackage;
  } catch (error) {
    const machine = `${process.platform}-${process.arch}`;
    const why = `RocksDB's npm package rocksdb does not load on this machine (${machine}): ${causeOf(error)}`;
    const hint = why.includes('quorate-rocksdb-') ? '. It needs a writable TMPDIR without noexec' : '';
    if (wanted === 'rocksdb') throw new ConfigError(`--rocksdb-package: ${why}${hint}`);
    return loadRocksdbJs(`${why}${hint}. Its substitute `);
  }
}

/** On one line. Node's list of the files that required a module is left out. */
const causeOf = (error: unknown): string =>
  errorText(error)
    .replace(/\nRequire stack:(\n- .*)*/, '')
    .replace(/\s+/g, ' ')
    .trim();

/** Uses `require`, because Node.js also reports a failed `import` of this package as an unhandled rejection. */
async function requireBound(name: string): Promise<void> {
  const require = createRequire(import.meta.url);
  // The script is JavaScript because the set-up needs it before anything is compiled.
  const script = new URL('../../../scripts/bind-locally.mjs', import.meta.url);
  const binder = (await import(script.href)) as { loadBound(folder: string, load: () => unknown): Promise<unknown> };
  await binder.loadBound(dirname(require.resolve(`${name}/package.json`)), () => require(name));
}

async function loadRocksdbJs(why: string): Promise<RocksPackage> {
  const { node } = process.versions;
  if (!isNewEnough(node)) {
    throw new ConfigError(
      `${why}@harperfast/rocksdb-js needs Node.js 22.18, 24 or newer, but this is ${node}: start Quorate with a ` +
        'newer Node.js',
    );
  }
  try {
    return (await import('../../store/engine/package-rocksdb-js.js')).rocksJsPackage(realClock);
  } catch (error) {
    throw new ConfigError(
      `${why}@harperfast/rocksdb-js does not load: install it alongside Quorate (add -g if Quorate is ` +
        `installed globally): npm install @harperfast/rocksdb-js@2 (${causeOf(error)})`,
    );
  }
}

/** By the package's own requirement. */
function isNewEnough(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major >= 24 || (major === 22 && minor >= 18);
}
