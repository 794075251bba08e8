/**
 * The last release, built from this clone's history into `.cache/` when a test first needs it. Its own set-up builds
 * it, with the packages of its own lock file.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type * as currentClient from '../../../client/index.js';
import { projectRoot } from '../../support/directories.js';

/** Version 0.11.0. Every upgrade test starts from it. */
export const LAST_RELEASE = '732c4ad7';

const isInHistory = spawnSync('git', ['cat-file', '-e', LAST_RELEASE], { cwd: projectRoot }).status === 0;

/** For a test's `skip`. */
export const releasedIsMissing = isInHistory ? false : `not a clone with ${LAST_RELEASE}`;

/** What the package exports. */
export type Library = typeof currentClient;

export interface Released {
  /** Its `quorate`. */
  readonly program: string;
  readonly client: Library;
}

export async function loadReleased(): Promise<Released> {
  const root = await buildReleased();
  const client = (await import(pathToFileURL(join(root, 'dist/client/index.js')).href)) as Library;
  return { program: join(root, 'deploy/bin/quorate'), client };
}

/**
 * Resolves with the build's folder. The first call takes half a minute, so make it before starting anything that has a
 * time limit. The set-up lets one process work at a time, skips what is done, and repeats what was cut short.
 */
export async function buildReleased(revision = LAST_RELEASE): Promise<string> {
  const root = unpack(revision);
  // Tests bring their own NATS server.
  const env = { ...process.env, QUORATE_SETUP_NATS: 'no' };
  await promisify(execFile)(process.execPath, ['scripts/setup.mjs', '--programs'], { cwd: root, env });
  return root;
}

function unpack(revision: string): string {
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: projectRoot, encoding: 'utf8' }).trim();
  const root = join(projectRoot, '.cache', `release-${git('rev-parse', '--short=12', revision)}`);
  if (existsSync(root)) return root;
  mkdirSync(join(projectRoot, '.cache'), { recursive: true });
  // Sources that are cut short must not be taken for whole ones.
  const staging = mkdtempSync(`${root}-`);
  try {
    const archive = join(staging, 'source.tar');
    git('archive', '-o', archive, revision, ':!test', ':!docs');
    execFileSync('tar', ['-xf', archive], { cwd: staging });
    rmSync(archive);
    renameSync(staging, root);
  } catch (error) {
    rmSync(staging, { recursive: true });
    // Another test file may have been faster.
    if (!existsSync(root)) throw error;
  }
  return root;
}
