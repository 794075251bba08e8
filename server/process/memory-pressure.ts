/** Watches the memory that this process really uses, and gives garbage back when it becomes scarce. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { every } from './clock.js';
import { heapBytes } from './heap.js';
import { loadLibc } from './libc.js';

const CHECK_EVERY_MS = 1_000;
/** What the manual asks for, however small the heap is. */
const MEMORY_BYTES_MIN = 1024 * 1024 * 1024;
const SCARCE_SHARE = 0.75;
/** Shrinking a smaller heap would give too little back. */
const SHRINKING_BYTES_MIN = 128 * 1024 * 1024;

const heap_bytes = heapBytes();
let currentFlags = '';

export function isMemoryScarce(): boolean {
  try {
    return process.memoryUsage.rss() > SCARCE_SHARE * Math.max(2 * heap_bytes, MEMORY_BYTES_MIN);
  } catch {
    // Node.js reads a file for it, which fails while connections use all descriptors.
    return false;
  }
}

export function limitGarbage(): void {
  paceCollections();
  every(CHECK_EVERY_MS, () => {
    paceCollections();
    // The call fails without glibc, or without koffi.
    if (isMemoryScarce()) releaseFreedMemory().catch(() => undefined);
  });
}

/**
 * With memory to spare, the heap may double between full collections, as in Go: V8's own choice causes two a second
 * under large values. A heap that is half full cannot afford that.
 */
function paceCollections(): void {
  const { used_heap_size, external_memory } = getHeapStatistics();
  const used_bytes = used_heap_size + external_memory;
  const isHalfFull = used_bytes > heap_bytes / 2;
  const flags = `--heap-growing-percent=${isHalfFull ? 20 : 100} ${shrinkingFlag(used_bytes > SHRINKING_BYTES_MIN)}`;
  if (flags !== currentFlags) setFlagsFromString(flags);
  currentFlags = flags;
}

/**
 * In a quiet moment V8 shrinks the heap, and with it discards the optimized code of all that is not running just then.
 * Under a light load that code takes many minutes to return.
 */
function shrinkingFlag(isWanted: boolean): string {
  // Node.js 20 lacks the flag.
  if (parseInt(process.versions.v8, 10) < 12) return '';
  return `--memory-reducer-gc-count=${isWanted ? 2 : 0}`;
}

/** The C library keeps the buffers of a large request after they are freed, where the heap cannot use them. */
async function releaseFreedMemory(): Promise<void> {
  const call = await loadLibc();
  call('int malloc_trim(size_t)', 0);
}
