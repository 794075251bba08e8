/** The errors with which a node ends because of what the other members report. */
import { DirectoryError } from '../../store/errors.js';

/** The node must not be restarted automatically: it would then count as the newer process, and end the other. */
export class SupersededError extends DirectoryError {}

/** The error that ends a process whose frames the other members now ignore. */
export const supersededError = (name: string): SupersededError =>
  new SupersededError(
    `another process was started as ${name} after this one, on a copy of this data directory, so the members ` +
      `ignore this one. Run only one process as ${name}, on one directory. If no other is running, this directory ` +
      'is an outdated copy: restart on it only if the newer copy is permanently lost',
  );

export const newerFormatError = (): DirectoryError =>
  new DirectoryError('the cluster uses a log format that this version does not support: upgrade this node');
