/** The Node.js of a tarball, with libatomic, which Node.js links and a minimal Linux lacks. */
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { unpackFromDebian } from './debian-packages.mjs';
import { install } from './npm-packages.mjs';
import { inTemporaryFolder, run } from './tools.mjs';

const version = '26.15.1';
/** From `npm view node-linux-ARCH@VERSION dist.integrity`. */
const checksums = {
  x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
};
const libraryFolders = { x64: 'usr/lib/x86_64-linux-gnu', arm64: 'usr/lib/aarch64-linux-gnu' };

export const architectures = Object.keys(checksums);

/** Writes `node` and the library into `folder`, and returns them as parts for contents.mjs. */
export function addRuntime(folder, arch) {
  mkdirSync(folder);
  return [addNode, addLibatomic].map((add) => inTemporaryFolder((downloads) => add(folder, arch, downloads)));
}

function addNode(folder, arch, downloads) {
  const node = { name: `node-linux-${arch}`, version, integrity: checksums[arch], path: '.' };
  install([node], downloads);
  copyFileSync(join(downloads, 'bin/node'), join(folder, 'node'));
  // LD_LIBRARY_PATH would also reach the commands that `quoratectl lock` runs.
  run('patchelf', ['--set-rpath', '$ORIGIN', join(folder, 'node')]);
  const cpe = `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`;
  return { ...node, origin: 'npm', cpe, license: 'MIT', notice: readFileSync(join(downloads, 'LICENSE'), 'utf8') };
}

function addLibatomic(folder, arch, downloads) {
  const { libatomic1: version } = unpackFromDebian(['libatomic1', 'gcc-12-base'], arch, downloads);
  copyFileSync(join(downloads, libraryFolders[arch], 'libatomic.so.1'), join(folder, 'libatomic.so.1'));
  const notice = [
    `Its sources are at https://snapshot.debian.org/package/gcc-12/${encodeURIComponent(version)}/\n`,
    readFileSync(join(downloads, 'usr/share/doc/gcc-12-base/copyright'), 'utf8'),
    readFileSync('/usr/share/common-licenses/GPL-3', 'utf8'),
  ].join('\n');
  return {
    origin: 'deb/debian',
    name: 'libatomic1',
    version,
    license: 'GPL-3.0-or-later WITH GCC-exception-3.1',
    notice,
  };
}
