/** What the size of this process's heap allows. */
import { getHeapStatistics } from 'node:v8';
import { limits } from '../../common/limits.js';

/** One request must leave half of the heap to everything else. */
export const requestMemoryBytesMax = (): number =>
  Math.min(limits.request_memory_bytes_max, getHeapStatistics().heap_size_limit / 2);
