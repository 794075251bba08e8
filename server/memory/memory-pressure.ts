/** Watches the memory that this process really uses, and gives garbage back when it becomes scarce. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { createMessageBudgets } from '../../transport/held-messages.js';
import { every } from '../system/clock.js';
import { heapBytes, memoryShareBytes } from './heap.js';
import { loadLibc } from '../system/libc.js';
import { residentBytes } from './memory-size.js';

const CHECK_EVERY_MS = 1_000;
/** The least memory that the manual asks for, however small the heap is. */
const MEMORY_BYTES_MIN = 1024 * 1024 * 1024;
const SCARCE_SHARE = 0.75;
/** A small heap grows by at most this much between full collections. */
const GROWTH_BYTES_MAX = 512 * 1024 * 1024;
const GROWTH_PERCENT_MAX = 300;
/** Shrinking a smaller heap would give too little back. */
const SHRINKING_BYTES_MIN = 256 * 1024 * 1024;
/** V8 waits at least 8 s after the start. */
const BEFORE_FIRST_SHRINKING_S = 5;

const heap_bytes = heapBytes();

export const isMemoryScarce = (): boolean =>
  residentBytes() > SCARCE_SHARE * Math.max(2 * heap_bytes, MEMORY_BYTES_MIN);

/** The budgets are shares of the heap, so a process has only one set. */
export const messageBudgets = createMessageBudgets(memoryShareBytes(), isMemoryScarce);

export function limitGarbage(): void {
  // Otherwise only the JavaScript objects set the next limit, and every third large put causes a full collection.
  // Later versions always count buffers, and lack the flag.
  if (process.versions.node.startsWith('26.')) setFlagsFromString('--external-memory-accounted-in-global-limit');
  paceCollections();
  const allowShrinkingIfLarge = suspendShrinking();
  every(CHECK_EVERY_MS, () => {
    paceCollections();
    allowShrinkingIfLarge();
    if (isMemoryScarce()) releaseFreedMemory();
  });
}

function usedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

/**
 * With memory to spare, the heap may double between full collections, as in Go. A small heap may grow further,
 * because V8 counts the whole young generation against that growth. A heap that is half full cannot afford either.
 */
function paceCollections(): void {
  setFlagsFromString(`--heap-growing-percent=${growthPercent(usedBytes())}`);
}

function growthPercent(used_bytes: number): number {
  if (used_bytes > heap_bytes / 2) return 20;
  const spare_bytes = Math.min(heap_bytes / 4, GROWTH_BYTES_MAX);
  if (used_bytes > spare_bytes) return 100;
  return Math.min(GROWTH_PERCENT_MAX, Math.round((100 * spare_bytes) / used_bytes));
}

/**
 * In a quiet moment V8 shrinks the heap, and with it discards the optimized code of all that is not running just then.
 * Under a light load that code takes minutes to return. So shrinking waits until the heap has been large once.
 *
 * [safety] V8 aborts the process if its limit falls below the collections that it has begun. So the limit is lowered
 * only before the first can begin, and never again.
 */
function suspendShrinking(): () => void {
  let isSuspended = process.uptime() < BEFORE_FIRST_SHRINKING_S;
  if (isSuspended) setFlagsFromString('--memory-reducer-gc-count=0');
  return () => {
    if (!isSuspended || usedBytes() < SHRINKING_BYTES_MIN) return;
    isSuspended = false;
    setFlagsFromString('--memory-reducer-gc-count=2');
  };
}

/** The C library keeps the buffers of a large request after they are freed, where the heap cannot use them. */
function releaseFreedMemory(): void {
  try {
    loadLibc()('int malloc_trim(size_t)', 0);
  } catch {
    // The call fails without glibc, or without koffi.
  }
}
