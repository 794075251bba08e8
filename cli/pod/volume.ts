/** Clears the volume of a removed member, which Kubernetes hands to the next pod of that name. */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { REMOVED } from '../../store/identity.js';
import type { Pod } from './stateful-set.js';

const asideOf = (directory: string): string => `${directory}.removed`;

/** The data stay until the new member has caught up: they may be the last copy. */
export function setRemovedAside({ directory, logger }: Pod): void {
  if (!existsSync(join(directory, REMOVED))) return;
  rmSync(asideOf(directory), { recursive: true, force: true });
  renameSync(directory, asideOf(directory));
  logger.info('this volume belonged to a removed member: joining as a new one', { old_data: asideOf(directory) });
}

export const dropRemoved = ({ directory, logger }: Pod): Promise<void> =>
  rm(asideOf(directory), { recursive: true, force: true }).catch((error: unknown) =>
    logger.warn("a removed member's data cannot be deleted", { error }),
  );
