/**
 * `--cluster-record`: a file outside the data directory, which says that the node has been in a cluster. A directory
 * whose volume is not mounted looks new, and without this file the node would create a second, empty cluster in it.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Logger } from '../../actors/shared/ports.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { ConfigError } from '../config/config.js';
import { errorText } from '../errors/error-text.js';
import { storedIdentity } from './data-directory.js';
import type { ServeValues } from './node-options.js';

const TEXT = 'This node has been in a cluster of Quorate. While this file exists, it creates no other.\n';

/** Once the file exists, the node runs as with `--initial-cluster-state existing`. */
export function withClusterRecord(values: ServeValues): ServeValues {
  const file = values['cluster-record'];
  if (file === undefined) return values;
  if (existsSync(file)) return { ...values, 'initial-cluster-state': 'existing' };
  try {
    accessSync(dirname(file), constants.W_OK);
  } catch (error) {
    throw new ConfigError(
      `--cluster-record: ${file} needs a directory that the node can write to: ${errorText(error)}`,
    );
  }
  return values;
}

export function logMissingData(file: string | undefined, directory: string, logger: Logger): void {
  if (file === undefined || !existsSync(file)) return;
  const identity = storedIdentity(directory);
  if (identity?.cluster || identity?.restored) return;
  logger.warn('the data directory is empty, but this node has been in a cluster: it will only join one', {
    directory,
    do: `check that its volume is mounted, or restore a backup. To create an empty cluster instead, delete ${file}`,
  });
}

/** For a node that is in a cluster. A failure does not stop it. */
export async function writeClusterRecord(file: string | undefined, logger: Logger): Promise<void> {
  if (file === undefined || existsSync(file)) return;
  await replaceFileAt(file, TEXT).catch((error: unknown) =>
    logger.error('cannot write --cluster-record', { file, reason: errorText(error) }),
  );
}
