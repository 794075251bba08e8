/** Unpacks single packages of Debian, for any architecture, without installing them. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, run } from './tools.mjs';

const debianNames = { x64: 'amd64', arm64: 'arm64' };
/** Debian 12, whose libatomic asks for no newer glibc than Node.js does. */
const debianSource =
  'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian bookworm main\n';

/** Returns the packages' versions. apt checks Debian's signatures, and needs no root with lists of its own. */
export function unpackFromDebian(names, arch, folder) {
  const state = join(root, '.cache', `apt-${arch}`);
  mkdirSync(join(state, 'lists/partial'), { recursive: true });
  writeFileSync(join(state, 'sources.list'), debianSource);
  const options = Object.entries({
    'APT::Architecture': debianNames[arch],
    'APT::Architectures': debianNames[arch],
    'Acquire::Languages': 'none',
    'Dir::Cache': state,
    'Dir::State::Lists': join(state, 'lists'),
    'Dir::State::Status': '/dev/null',
    'Dir::Etc::SourceList': join(state, 'sources.list'),
    'Dir::Etc::SourceParts': '/dev/null',
  }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  run('apt-get', [...options, 'update']);
  run('apt-get', [...options, 'download', ...names], folder);
  const files = readdirSync(folder);
  for (const file of files) run('dpkg-deb', ['--extract', file, '.'], folder);
  return Object.fromEntries(files.map((file) => run('dpkg-deb', ['--show', file], folder).split('\t')));
}
