/** Flushes everything that is applied, for work on the engine itself: a backup, a hash, a sample, or freeing space. */
import type { KvStore } from '../../../store/ports.js';
import { postIfOpen, type System } from '../messages/dispatch.js';

export async function flushNow(system: System, kv: KvStore): Promise<void> {
  if (kv.flushed.index < kv.applied.index) postIfOpen(system, 'state', { type: 'flushRequested' });
  await kv.whenFlushed();
}
