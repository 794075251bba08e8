/** `npm run release`: writes the files of a release to release/, with their checksums. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import { buildTarball } from './tarball.mjs';
import { buildImage } from './image.mjs';
import { architectures } from './runtime.mjs';
import { hashOf, inTemporaryFolder, project, releaseFolder, report, root, run } from './tools.mjs';
import { requireTracked } from './tracked.mjs';

const { version } = project;

/** The parts of a release, in the order of building. Each needs `programs` on PATH, and is made of the part `from`. */
const parts = {
  packages: { programs: ['go'], build: buildPackages },
  tarballs: {
    from: 'packages',
    programs: ['patchelf', 'apt-get'],
    build: ({ arches }) => arches.forEach(buildTarball),
  },
  image: { from: 'tarballs', programs: ['buildah'], build: ({ base }) => buildImage({ version, base }) },
  chart: { programs: ['helm'], build: buildChart },
};
const usage = `npm run release -- [${Object.keys(parts).join('] [')}] [--arch ${architectures.join(',')}] [--base IMAGE]`;

function main() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      arch: { type: 'string', default: architectures.join(',') },
      base: { type: 'string' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) return console.log(usage);
  const arches = values.arch.split(',');
  refuseUnknown(arches, architectures);
  const names = partsToBuild(positionals);
  if (names.includes('image') && !arches.includes(process.arch)) {
    throw new Error(`the image is built for this machine, so --arch must include ${process.arch}`);
  }
  // Without --base, the image's base system is built here too.
  if (values.base === undefined) parts.image.programs.push('mmdebstrap');
  checkPrograms(names);

  mkdirSync(releaseFolder, { recursive: true });
  rmSync(join(releaseFolder, 'SHA256SUMS'), { force: true });
  for (const name of names) {
    report(`building the ${name}`);
    parts[name].build({ arches, base: values.base });
  }
  writeChecksums();
}

/** The parts that the words name, each after those that it is made of. Without words, all parts. */
function partsToBuild(words) {
  if (words.length === 0) return Object.keys(parts);
  refuseUnknown(words, Object.keys(parts));
  return [...new Set(words.flatMap(withSources))];
}

function withSources(name) {
  const { from } = parts[name];
  return from === undefined ? [name] : [...withSources(from), name];
}

function refuseUnknown(given, known) {
  const unknown = given.find((word) => !known.includes(word));
  if (unknown !== undefined) throw new Error(`${JSON.stringify(unknown)} is none of ${known.join(', ')}`);
}

const isMissing = (program) => spawnSync(program, ['--help']).error !== undefined;

function checkPrograms(names) {
  const missing = names.flatMap((name) =>
    parts[name].programs.filter(isMissing).map((program) => `${program} (for the ${name})`),
  );
  if (missing.length > 0) {
    throw new Error(`not on PATH: ${missing.join(', ')}. Install what is missing, or choose parts:\n  ${usage}`);
  }
}

function buildPackages({ arches }) {
  process.env.npm_config_loglevel = 'warn';
  const destination = ['--pack-destination', releaseFolder];
  const platforms = arches.map((arch) => `linux-${arch}`).join(',');
  inTemporaryFolder((folder) => {
    const file = `quorate-${version}.tgz`;
    run('npm', ['pack', '--pack-destination', folder]);
    requireTracked(join(folder, file), root);
    copyFileSync(join(folder, file), join(releaseFolder, file));
  });
  run(process.execPath, ['deploy/client-package/pack.mjs', ...destination]);
  run(process.execPath, ['deploy/nats-package/pack.mjs', '--platform', platforms, ...destination]);
}

function buildChart() {
  const chart = 'deploy/helm/quorate';
  const described = parse(run('helm', ['show', 'chart', chart]));
  const odd = ['version', 'appVersion'].find((field) => described[field] !== version);
  if (odd) throw new Error(`${chart}/Chart.yaml has the ${odd} ${described[odd]}, but package.json has ${version}`);
  // Helm gives its file the same name as the npm package has, so it is made elsewhere and renamed.
  inTemporaryFolder((folder) => {
    const packaged = join(folder, `quorate-${version}.tgz`);
    run('helm', ['package', chart, '--destination', folder]);
    requireTracked(packaged, join(root, chart));
    copyFileSync(packaged, join(releaseFolder, `quorate-${version}-chart.tgz`));
  });
}

function writeChecksums() {
  const files = readdirSync(releaseFolder).filter(
    (file) => file.includes(`-${version}`) && /\.(tgz|gz|tar|json)$/.test(file),
  );
  const lines = files.map((file) => `${hashOf(join(releaseFolder, file), 'sha256', 'hex')}  ${file}\n`);
  writeFileSync(join(releaseFolder, 'SHA256SUMS'), lines.join(''));
  for (const file of [...files, 'SHA256SUMS']) console.log(`release/${file}`);
}

try {
  main();
} catch (error) {
  report(error.message);
  process.exitCode = 1;
}
