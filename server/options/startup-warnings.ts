/** Warnings about settings that are allowed, but that the operator may not have meant. */
import { statfsSync } from 'node:fs';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import { missingHeapFlag } from '../memory/heap.js';
import { openToOthers } from './listeners.js';
import type { EtcdApiListener } from './listeners.js';

const inMemory: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]); // tmpfs, ramfs

export function warnOfSetting({ initial_members }: NodeSettings, directory: string, logger: Logger): void {
  const members = initial_members.length;
  if (members > 0 && members % 2 === 0) {
    const does = `a cluster of ${members} tolerates no more failures than a cluster of ${members - 1}`;
    logger.warn('an even number of members adds no fault tolerance', { because: does });
  }
  if (inMemory.has(statfsSync(directory).type)) {
    logger.warn('the data directory is in memory: its data will be lost when this machine restarts', { directory });
  }
  const flag = missingHeapFlag();
  if (flag !== null)
    logger.info("the heap leaves some of the machine's memory unused", { do: `add ${flag} to NODE_OPTIONS` });
}

export function warnOfUnprotectedAccess(apiListeners: readonly EtcdApiListener[], logger: Logger): void {
  const urls = openToOthers(apiListeners);
  if (urls.length === 0) return;
  logger.warn(
    'no client certificate required: unless auth is enabled, anyone who reaches these URLs can read and write',
    { urls },
  );
}
