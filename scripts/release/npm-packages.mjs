/**
 * Installs the locked npm packages for another machine. `npm ci --cpu` will not do: it silently leaves out a
 * binary that it cannot get.
 */
import { join } from 'node:path';
import { hashOf, inTemporaryFolder, run, unpack } from './tools.mjs';

/** Of a lock file, the named packages and all that they need on Linux with glibc. */
export function lockedPackages({ packages }, names, cpu) {
  const found = new Map();
  const fits = (entry) =>
    Object.entries({ os: 'linux', libc: 'glibc', cpu }).every(
      ([field, value]) => entry[field]?.includes(value) ?? true,
    );
  const add = (name, parent) => {
    const path = locate(packages, name, parent);
    const entry = packages[path];
    if (found.has(path) || !fits(entry)) return;
    found.set(path, { name, ...entry, path, parent });
    for (const needed of Object.keys({ ...entry.dependencies, ...entry.optionalDependencies })) add(needed, path);
  };
  for (const name of names) add(name, '');
  return [...found.values()];
}

/** Looks upwards from a folder, as Node.js does. */
function locate(packages, name, from) {
  const path = join(from, 'node_modules', name);
  if (path in packages) return path;
  if (from === '') throw new Error(`package-lock.json lacks ${name}: run npm install`);
  return locate(packages, name, from.slice(0, from.lastIndexOf('node_modules/')));
}

/** Unpacks each package at its `path` below `folder`, and runs none of its scripts. */
export function install(packages, folder) {
  inTemporaryFolder((downloads) => {
    const wanted = packages.map(({ name, version }) => `${name}@${version}`);
    const files = run('npm', ['pack', '--prefer-offline', '--loglevel=error', ...wanted], downloads).split('\n');
    for (const [index, { path, integrity }] of packages.entries()) {
      const tarball = join(downloads, files[index]);
      const found = `sha512-${hashOf(tarball, 'sha512', 'base64')}`;
      if (found !== integrity)
        throw new Error(`${wanted[index]} has the checksum ${found}, and should have ${integrity}`);
      unpack(tarball, join(folder, path));
    }
  });
}
