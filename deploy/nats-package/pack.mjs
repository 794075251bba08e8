/**
 * Packs the NATS server as `quorate-nats-OS-ARCH`, for this machine or for each of `--platform linux-arm64,…`.
 * `--pack-destination` is npm pack's.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { URL } from 'node:url';
import { parseArgs } from 'node:util';
import { buildNatsServer, linkedModules, natsVersion, noticesOf, platforms } from './build.mjs';

function main() {
  const { values } = parseArgs({
    options: {
      platform: { type: 'string', default: `${process.platform}-${process.arch}` },
      'pack-destination': { type: 'string', default: '.' },
    },
  });
  const wanted = values.platform.split(',');
  const unknown = wanted.find((platform) => !Object.hasOwn(platforms, platform));
  if (unknown !== undefined) {
    throw new Error(`--platform: ${JSON.stringify(unknown)} is not one of ${Object.keys(platforms).join(', ')}`);
  }
  for (const platform of wanted) pack(platform, values['pack-destination']);
}

function pack(platform, destination) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-nats-'));
  try {
    process.stderr.write(`quorate: building the NATS server ${natsVersion()} for ${platform} (go)\n`);
    buildNatsServer(join(folder, 'nats-server'), platform);
    // Whatever the umask is: a service runs it as another user than the one who installs it.
    chmodSync(join(folder, 'nats-server'), 0o755);
    writeFileSync(join(folder, 'LICENSE'), noticesOf(linkedModules(platform)));
    writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest(platform), null, 2)}\n`);
    const { status } = spawnSync('npm', ['pack', folder, '--pack-destination', destination], { stdio: 'inherit' });
    if (status !== 0) throw new Error(`npm pack failed for ${platform}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The package.json for a platform. It has no `bin`, which would clash with a nats-server that is installed already. */
function manifest(platform) {
  const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  const [os, cpu] = platform.split('-');
  return {
    name: `quorate-nats-${platform}`,
    version,
    description: `The NATS server ${natsVersion()} for ${platform}, built from its unchanged sources for Quorate.`,
    license: 'SEE LICENSE IN LICENSE',
    os: [os],
    cpu: [cpu],
    // Yarn would otherwise leave the program in a zip file.
    preferUnplugged: true,
  };
}

try {
  main();
} catch (error) {
  process.stderr.write(`quorate: ${error.message}\n`);
  process.exitCode = 1;
}
