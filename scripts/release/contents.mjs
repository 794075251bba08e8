/** Lists all that is in a tarball: as a CycloneDX bill of materials, and with each part's licence notice. */
import { Buffer } from 'node:buffer';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { licenceOf, linkedModules, noticesOf } from '../../deploy/nats-package/build.mjs';
import { unpackFromDebian } from './debian-packages.mjs';
import { inTemporaryFolder, project, readJson, root } from './tools.mjs';

/**
 * A part has a `name` and a `notice`. Where they are known, it also has a `version`, an `origin` (the type of its
 * package URL), a `license` (SPDX), npm's `integrity` and a `cpe`.
 */
export function describeContents(folder, arch, packages, runtime) {
  const parts = [
    ...runtime,
    ...linkedModules(`linux-${arch}`).map((module) => ({ ...module, origin: 'golang' })),
    ...bundled(folder),
    ...packages.map((each) => installed(folder, each)),
    ...linkedWithRocksdb(folder, arch, packages),
  ];
  const distinct = [...new Map(parts.map((part) => [`${part.name} ${part.version}`, part])).values()];
  const bill = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: { ...componentOf(project), type: 'application' } },
    components: distinct.map(componentOf),
  };
  writeFileSync(join(folder, 'sbom.cdx.json'), `${JSON.stringify(bill, null, 2)}\n`);
  writeFileSync(join(folder, 'THIRD-PARTY-NOTICES'), noticesOf(distinct));
}

const componentOf = ({ name, version, origin, license, integrity, cpe }) => ({
  type: 'library',
  name,
  version,
  purl: origin && `pkg:${origin}/${name.replace('@', '%40')}@${encodeURIComponent(version)}`,
  cpe,
  licenses: license && [{ expression: license }],
  hashes: integrity && [{ alg: 'SHA-512', content: Buffer.from(integrity.split('-')[1], 'base64').toString('hex') }],
});

function installed(folder, locked) {
  // A package that is only another's binary for one processor has that one's licence.
  const paths = locked.cpu ? [locked.path, locked.parent] : [locked.path];
  return {
    ...locked,
    origin: 'npm',
    notice: licenceOf(
      locked.name,
      paths.map((path) => join(folder, path)),
    ),
  };
}

/** The packages inside the programs and the inspector's page, as the bundler has listed them. */
function bundled(folder) {
  const lists = readdirSync(join(folder, 'dist'), { recursive: true }).filter((path) => path.endsWith('LICENSES.md'));
  const sections = lists.flatMap((path) =>
    readFileSync(join(folder, 'dist', path), 'utf8')
      .split(/^## (?=\S+ - \d)/m)
      .slice(1),
  );
  return sections.map((section) => {
    const [heading, name, version, license] = /^(\S+) - (\S+)(?: \((.*)\))?\n*/.exec(section);
    return { origin: 'npm', name, version, license, notice: section.slice(heading.length) };
  });
}

/** The C and C++ libraries inside RocksDB's add-on. Only the package `rocksdb` has their sources and notices. */
function linkedWithRocksdb(folder, arch, packages) {
  const sources = join(root, 'node_modules/rocksdb/deps');
  const snappyFolder = readdirSync(join(sources, 'snappy')).find((name) => /^snappy-\d/.test(name));
  const part = (name, license, path) => ({ name, license, notice: licenceOf(name, [join(sources, path)]) });
  const rocksdb = part('RocksDB', 'Apache-2.0 OR GPL-2.0-only', 'rocksdb/rocksdb');
  const snappy = part('Snappy', 'BSD-3-Clause', `snappy/${snappyFolder}`);
  const other = packages.find(({ name }) => name === '@harperfast/rocksdb-js');
  if (other !== undefined) {
    const { version } = readJson(join(folder, other.path, 'package.json')).rocksdb;
    return [{ ...rocksdb, version }, snappy, ...compressors(arch)];
  }
  const header = readFileSync(join(sources, 'rocksdb/rocksdb/include/rocksdb/version.h'), 'utf8');
  const version = header.match(/(?<=#define ROCKSDB_(MAJOR|MINOR|PATCH) )\d+/g).join('.');
  return [
    { ...rocksdb, version },
    { ...snappy, version: snappyFolder.split('-')[1] },
  ];
}

/** `@harperfast/rocksdb-js` links these too, and brings neither their versions nor their notices. */
function compressors(arch) {
  const libraries = {
    'libbz2-1.0': { name: 'bzip2', license: 'bzip2-1.0.6' },
    'liblz4-1': { name: 'LZ4', license: 'BSD-2-Clause' },
    libzstd1: { name: 'Zstandard', license: 'BSD-3-Clause OR GPL-2.0-only' },
    zlib1g: { name: 'zlib', license: 'Zlib' },
  };
  return inTemporaryFolder((folder) => {
    unpackFromDebian(Object.keys(libraries), arch, folder);
    return Object.entries(libraries).map(([name, part]) => ({
      ...part,
      notice: licenceOf(name, [join(folder, 'usr/share/doc', name)]),
    }));
  });
}
