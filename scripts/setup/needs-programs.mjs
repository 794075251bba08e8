/** Finds out whether tests can do without the bundle, which takes longer to build than a unit test takes to run. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inRoot } from './sources.mjs';

/** A test can reach the bundle only by starting a process, and the page only through the command that serves it. */
const gateways = ['node:child_process', 'child_process', 'inspector/inspect.ts'];

/** `tests` are the paths of their sources. */
export const needsPrograms = (tests) => reachesAny(tests, gateways);

/** Whether one of the sources imports one of the targets, directly or through other files. */
export function reachesAny(sources, targets) {
  const reached = new Set(sources);
  for (const path of reached) {
    if (targets.includes(path)) return true;
    for (const imported of importsOf(path)) reached.add(imported);
  }
  return false;
}

/** Paths from the root, and names of packages. Imports of types are left out. */
export function importsOf(path) {
  if (!/\.(ts|mjs)$/.test(path) || !existsSync(inRoot(path))) return [];
  const text = readFileSync(inRoot(path), 'utf8').replace(/^import type [^'"]*/gm, '');
  const names = [...text.matchAll(/\b(?:from|import)[\s(]*['"]([^'"\s]+)/g)].map(([, name]) => name);
  return names.map((name) => (name.startsWith('.') ? join(dirname(path), name).replace(/\.js$/, '.ts') : name));
}
