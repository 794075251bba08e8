/** Chooses the npm package for RocksDB: `rocksdb` where it has a binary, else `@harperfast/rocksdb-js`. */
import { readFileSync } from 'node:fs';
import { createRequire, findPackageJSON } from 'node:module';
import { dirname } from 'node:path';
import type { RocksPackage } from '../../store/engine/rocks-engine.js';
import { realClock } from '../system/clock.js';
import { ConfigError } from '../config/config.js';
import { errorText } from '../errors/error-text.js';

const ROCKSDB_JS = '@harperfast/rocksdb-js';
/** As in the range of package.json's `peerDependencies`. */
const MINOR_MIN = 15;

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
  try {
    checkVersion();
    return (await import('../../store/engine/package-rocksdb-js.js')).rocksJsPackage(realClock);
  } catch (error) {
    throw new ConfigError(
      `${why}${ROCKSDB_JS} does not load: install it alongside Quorate (add -g if Quorate is installed globally): ` +
        `npm install ${ROCKSDB_JS}@^2.${MINOR_MIN} (${causeOf(error)})`,
    );
  }
}

/** [safety] An older version would load, and then ignore options or lack the calls that read and sync the store. */
function checkVersion(): void {
  const path = findPackageJSON(ROCKSDB_JS, import.meta.url) ?? '';
  const { version } = JSON.parse(readFileSync(path, 'utf8')) as { version: string };
  const [major, minor = 0] = version.split('.').map(Number);
  if (major === 2 && minor >= MINOR_MIN) return;
  throw new Error(`${dirname(path)} has version ${version}, but Quorate needs 2.${MINOR_MIN} or a later 2.x`);
}
