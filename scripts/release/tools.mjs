/** What the steps of a release share: the clone, other programs, and temporary folders. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';

export const root = fileURLToPath(new URL('../..', import.meta.url));
export const releaseFolder = join(root, 'release');
export const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));
export const project = readJson(join(root, 'package.json'));

export const report = (text) => process.stderr.write(`quorate: ${text}\n`);
export const hashOf = (path, algorithm, encoding) => createHash(algorithm).update(readFileSync(path)).digest(encoding);

/** Returns the program's output. Throws if it fails. */
export function run(program, args, cwd = root) {
  const { status, signal, stdout, error } = spawnSync(program, args, {
    cwd,
    encoding: 'utf8',
    maxBuffer: Infinity,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (status === 0) return stdout.trim();
  throw new Error(`${program} ${args.join(' ')} failed: ${error?.message ?? signal ?? `exit code ${status}`}`);
}

export function inTemporaryFolder(work) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-release-'));
  try {
    return work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Puts the files of an npm package into `folder`. */
export function unpack(tarball, folder) {
  mkdirSync(folder, { recursive: true });
  run('tar', ['-xzf', tarball, '-C', folder, '--strip-components=1', '--no-same-owner']);
}
