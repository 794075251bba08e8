/** The revision store on both engines. */
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { CheckedEngineFactory } from '../../store/engine/checked-engine.js';
import { describeKv } from '../compliance/kv.suite.js';
import { temporaryDirectory } from '../support/directories.js';
import { rocksIn } from './engine/rocks.js';

describeKv('memory', () => new MemoryEngineFactory());
describeKv('rocksdb, checked', () => new CheckedEngineFactory(rocksIn(temporaryDirectory())));
