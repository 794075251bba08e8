/** Programs in Go against etcd's own client, from the sources that Debian ships: built without the internet. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot } from '../support/directories.js';

const run = promisify(execFile);
const goSources = '/usr/share/gocode';

const goEnvironment = { ...process.env, GOPATH: goSources, GO111MODULE: 'off', GOFLAGS: '' };
export const hasGoPackage = (path: string): boolean => existsSync(join(goSources, 'src', path));
export const hasGoClient = (): boolean => hasGoPackage('go.etcd.io/etcd/clientv3');

/** Builds what stands in a folder of the project unless that is done, and resolves with the program's path. */
export async function buildGoProgram(folder: string, name: string): Promise<string> {
  const source = join(projectRoot, folder);
  const program = join(projectRoot, '.cache', name);
  const newest = Math.max(...readdirSync(source).map((file) => statSync(join(source, file)).mtimeMs));
  if (existsSync(program) && statSync(program).mtimeMs > newest) return program;
  mkdirSync(join(projectRoot, '.cache'), { recursive: true });
  // Another test file may be running the program, or building it too.
  const unfinished = `${program}-${process.pid}`;
  await run('go', ['build', '-o', unfinished, '.'], { cwd: source, env: goEnvironment });
  renameSync(unfinished, program);
  return program;
}
