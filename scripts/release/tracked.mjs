/** Keeps the keys, notes and settings of a used clone out of a release. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { root, run } from './tools.mjs';

const built = /^(dist|node_modules)\//;

/** Throws if `tarball`, which was packed from `folder`, has a file that is neither tracked nor built. */
export function requireTracked(tarball, folder) {
  // Sources without a history, as in the image's build, have nothing to compare with.
  if (!existsSync(join(root, '.git'))) return;
  // A CI job's checkout may belong to another user than the job.
  const tracked = new Set(run('git', ['-c', `safe.directory=${resolve(root)}`, 'ls-files', '-z'], folder).split('\0'));
  const strangers = run('tar', ['-tzf', tarball])
    .split('\n')
    .map((entry) => entry.slice(entry.indexOf('/') + 1))
    .filter((path) => !path.endsWith('/') && !tracked.has(path) && !built.test(path));
  if (strangers.length === 0) return;
  throw new Error(`git does not track ${strangers.join(', ')} in ${folder}: commit it, or move it away`);
}
