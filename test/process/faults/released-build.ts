/**
 * A released version, built from this clone's history into `.cache/` when a test first needs it. It uses this clone's
 * packages, which is why `pino` is among them.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { connect } from '../../../client/index.js';
import { projectRoot } from '../../support/directories.js';

const foldersOfFirst = ['machines', 'store', 'transport', 'actors', 'client', 'deploy'];

/** The first two entries of each are `quorate` and `quorate-etcd`. */
const releases = {
  '87e2d17': { folders: foldersOfFirst, entries: ['deploy/main.ts'] },
  // It has users and a NATS server of its own.
  '9a41aaf1': {
    folders: foldersOfFirst,
    entries: ['deploy/main.ts', 'deploy/etcd-program/main.ts', 'deploy/auth/bcrypt-worker.ts'],
  },
  // Version 0.2.0.
  e5f54671: {
    folders: [...foldersOfFirst, 'common', 'server', 'cli', 'inspector', 'test-kit', 'scripts'],
    entries: ['cli/main.ts', 'cli/quorate-etcd/main.ts', 'server/auth/bcrypt-worker.ts'],
  },
};

export const hasCommit = (commit: string): boolean =>
  spawnSync('git', ['cat-file', '-e', commit], { cwd: projectRoot }).status === 0;

/** For a test's `skip`. */
export const releasedIsMissing = hasCommit('87e2d17') ? false : 'not a clone with 87e2d17';

interface Released {
  readonly program: string;
  readonly etcdProgram: string;
  readonly connect: typeof connect;
}

/** It runs with this clone's packages. */
export async function buildReleased(commit: keyof typeof releases = '87e2d17'): Promise<Released> {
  const { folders, entries } = releases[commit];
  const built = buildOnce(commit, [...folders, '*.json'], (cwd) => {
    const compilerOptions = { noCheck: true, declaration: false, sourceMap: false };
    const files = [...entries, 'client/index.ts'];
    const project = { extends: './tsconfig.json', compilerOptions, files, include: [] };
    writeFileSync(join(cwd, 'quick.json'), JSON.stringify(project));
    execFileSync(process.execPath, [join(projectRoot, 'node_modules/typescript/bin/tsc'), '-p', 'quick.json'], { cwd });
  });
  const client = (await import(pathToFileURL(join(built, 'dist/client/index.js')).href)) as { connect: typeof connect };
  const [program = '', etcdProgram = ''] = entries.map((entry) => join(built, 'dist', entry.replace(/ts$/, 'js')));
  return { program, etcdProgram, connect: client.connect };
}

/** Version 0.7.0 or later, with its launchers and its bundle, built by its own scripts. Returns its folder. */
export function buildWhole(revision: string): string {
  const commit = execFileSync('git', ['rev-parse', '--short=12', revision], { cwd: projectRoot, encoding: 'utf8' });
  return buildOnce(commit.trim(), [':!test', ':!docs'], (cwd) => {
    for (const script of ['transpile', 'bundle']) execFileSync(process.execPath, [`scripts/${script}.mjs`], { cwd });
    // `quorate inspect` needs a page to start, and no test looks at it.
    mkdirSync(join(cwd, 'dist/inspector/page'), { recursive: true });
    writeFileSync(join(cwd, 'dist/inspector/page/index.html'), '');
  });
}

function buildOnce(commit: string, paths: readonly string[], build: (folder: string) => void): string {
  const built = join(projectRoot, '.cache', `released-${commit}`);
  if (existsSync(built)) return built;
  mkdirSync(join(projectRoot, '.cache'), { recursive: true });
  // A build that is cut short must not be taken for a whole one.
  const cwd = mkdtempSync(`${built}-`);
  execFileSync('git', ['archive', '-o', join(cwd, 'source.tar'), commit, ...paths], { cwd: projectRoot });
  execFileSync('tar', ['-xf', 'source.tar'], { cwd });
  build(cwd);
  // Another test file may have built it meanwhile.
  if (existsSync(built)) rmSync(cwd, { recursive: true });
  else renameSync(cwd, built);
  return built;
}
