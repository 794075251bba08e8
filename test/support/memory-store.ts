/** The real store on an engine in memory. */
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import { eagerClock } from '../store/kv-steps.js';
import type { EngineFactory } from '../../store/engine/ports.js';

export async function memoryStore(engines: EngineFactory = new MemoryEngineFactory(), directory = 'store/0') {
  const store = new MvccStore(engines, eagerClock);
  await store.open(directory);
  return store;
}
