/**
 * RocksDB for tests, from the npm package that QUORATE_ROCKSDB_PACKAGE names, as a node takes it: with `rocksdb-js` the
 * whole suite runs on that one.
 */
import { loadRocksdb } from '../../../server/serve/rocksdb-package.js';
import { RocksEngineFactory } from '../../../store/engine/rocks-factory.js';

const wanted = process.env.QUORATE_ROCKSDB_PACKAGE;
const rocksdb = await loadRocksdb(wanted === 'rocksdb' || wanted === 'rocksdb-js' ? wanted : undefined);

export const rocksIn = (directory: string): RocksEngineFactory => new RocksEngineFactory(directory, rocksdb);
