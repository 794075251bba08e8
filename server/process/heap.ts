/** How this process divides the memory that it has. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { limits } from '../../common/limits.js';

const MiB = 1024 * 1024;
/** What the code, the caches and the remembered requests take of the heap. */
const FIXED_BYTES = 128 * MiB;

/** The heap for lasting objects. It counts for at most half of the memory, which is also Node.js's own choice. */
function heapBytes(): number {
  const flags = `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`;
  const [, given] = [...flags.matchAll(/--max[-_]old[-_]space[-_]size[= ](\d+)/g)].at(-1) ?? [];
  // V8's own figure includes the young generation, which can be a large part of a small heap.
  const old_bytes = Number(given) * MiB || getHeapStatistics().heap_size_limit;
  return Math.min(old_bytes, totalmem() / 2, (process.constrainedMemory() || Infinity) / 2);
}

/** Beside its fixed part, half of the heap is for the keys and leases that are stored, and half for one request. */
export function memoryShareBytes(): number {
  const heap_bytes = heapBytes();
  return Math.floor(
    Math.min(limits.request_memory_bytes_max, Math.max(heap_bytes / 8, (heap_bytes - FIXED_BYTES) / 2)),
  );
}
