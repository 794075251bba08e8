/** The machine that a run was taken on, as far as it bears on the results. */
import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { availableParallelism, cpus, release, totalmem, type } from 'node:os';
import { join } from 'node:path';
import { directoryOnDisk, removeDirectory } from '../support/directories.js';
import { median } from './measure.js';

export interface Machine {
  readonly cores: number;
  readonly processor: string;
  readonly memory_GiB: number;
  readonly kernel: string;
  readonly node: string;
  /** 4 KiB written over 4 KiB, and synced: the median. */
  readonly sync_ms: number;
}

export const describeMachine = (sync_ms = measureSync(SYNCS)): Machine => ({
  cores: availableParallelism(),
  processor: cpus()[0]?.model ?? 'unknown',
  memory_GiB: Math.round(totalmem() / 2 ** 30),
  kernel: `${type()} ${release()}`,
  node: process.versions.node,
  sync_ms,
});

export const machineInWords = ({ cores, processor, memory_GiB, kernel, sync_ms }: Machine): string =>
  `${cores} cores (${processor}), ${memory_GiB} GiB, ${kernel}; 4 KiB written and synced in ${sync_ms.toFixed(2)} ms`;

const SYNCS = 300;
const BLOCK = Buffer.alloc(4096, 'x');

/** The median, in milliseconds. */
export function measureSync(syncs: number): number {
  const directory = directoryOnDisk();
  const file = openSync(join(directory, 'file'), 'w');
  try {
    const taken_ms = Array.from({ length: syncs }, () => {
      const began_ms = performance.now();
      writeSync(file, BLOCK, 0, BLOCK.length, 0);
      fdatasyncSync(file);
      return performance.now() - began_ms;
    });
    return median(taken_ms);
  } finally {
    closeSync(file);
    removeDirectory(directory);
  }
}
