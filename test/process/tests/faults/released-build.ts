/** The released version, built from this clone's history into `.cache/` when a test first needs it. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { connect } from '../../../../client/index.js';

const COMMIT = '87e2d17';
const root = fileURLToPath(new URL('../../../../../', import.meta.url));
const folders = ['machines', 'store', 'transport', 'actors', 'client', 'deploy'];

/** For a test's `skip`. */
export const releasedIsMissing =
  spawnSync('git', ['cat-file', '-e', COMMIT], { cwd: root }).status === 0 ? false : `not a clone with ${COMMIT}`;

/** It runs with this clone's packages. */
export async function buildReleased(): Promise<{ readonly program: string; readonly connect: typeof connect }> {
  const built = join(root, '.cache', `released-${COMMIT}`);
  if (!existsSync(built)) {
    mkdirSync(join(root, '.cache'), { recursive: true });
    // A build that is cut short must not be taken for a whole one.
    const cwd = mkdtempSync(`${built}-`);
    execFileSync('git', ['archive', '-o', join(cwd, 'source.tar'), COMMIT, ...folders, '*.json'], { cwd: root });
    execFileSync('tar', ['-xf', 'source.tar'], { cwd });
    const compilerOptions = { noCheck: true, declaration: false, sourceMap: false };
    const files = ['deploy/main.ts', 'client/index.ts'];
    const project = { extends: './tsconfig.json', compilerOptions, files, include: [] };
    writeFileSync(join(cwd, 'quick.json'), JSON.stringify(project));
    execFileSync(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'quick.json'], { cwd });
    renameSync(cwd, built);
  }
  const client = (await import(pathToFileURL(join(built, 'dist/client/index.js')).href)) as { connect: typeof connect };
  return { program: join(built, 'dist/deploy/main.js'), connect: client.connect };
}
