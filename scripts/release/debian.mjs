/** Makes a minimal Debian from its package archive, where no registry of images is needed. */
import { mkdirSync, renameSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root, run } from './tools.mjs';

const suite = 'trixie';
/** An older one may lack security updates. */
const AGE_MAX_MS = 24 * 3_600_000;

/** Returns the path of a tar file of its root, with these packages added. */
export function debianRoot(packages = []) {
  const path = join(root, `.cache/debian/${[suite, ...packages].join('+')}.tar`);
  if (statSync(path, { throwIfNoEntry: false })?.mtimeMs > Date.now() - AGE_MAX_MS) return path;
  mkdirSync(dirname(path), { recursive: true });
  const flags = [
    '--variant=minbase',
    '--format=tar',
    ...packages.map((name) => `--include=${name}`),
    // These two files would be copies of the building machine's.
    '--customize-hook=truncate --size=0 "$1/etc/hostname" "$1/etc/resolv.conf"',
  ];
  const sources = [
    `deb http://deb.debian.org/debian ${suite} main`,
    `deb http://deb.debian.org/debian-security ${suite}-security main`,
  ];
  run('mmdebstrap', [...flags, suite, `${path}.part`, ...sources]);
  renameSync(`${path}.part`, path);
  return path;
}
