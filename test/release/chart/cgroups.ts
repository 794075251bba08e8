/** A cgroup for a run in each hierarchy, which the kubelet takes for the root. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const rows = (path: string, separator: string) =>
  readFileSync(path, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(separator));

/** This process's cgroups, whose limits then hold for the run. Version 2 gives their children no controllers. */
function parents(): string[] {
  const own = rows('/proc/self/cgroup', ':');
  return rows('/proc/mounts', ' ').flatMap(([, path = '', type, options = '']) => {
    if (type !== 'cgroup') return type === 'cgroup2' ? path : [];
    return join(path, own.find(([, controllers]) => `${options},`.includes(`,${controllers},`))?.[2] ?? '');
  });
}

export function createCgroups(name: string): string[] {
  return parents().map((parent) => {
    const folder = join(parent, name);
    mkdirSync(folder);
    for (const file of ['cpuset.cpus', 'cpuset.mems']) {
      if (existsSync(join(parent, file))) writeFileSync(join(folder, file), readFileSync(join(parent, file)));
    }
    return folder;
  });
}

/** Throws while a process is left in it. */
export function removeCgroup(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) removeCgroup(join(folder, entry.name));
  }
  rmdirSync(folder);
}
