/** `npm run test:tarball`: fetches a Debian, then runs the checks in namespaces of their own, without a network. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { debianRoot } from '../../../scripts/release/debian.mjs';

const { arch } = parseArgs({ options: { arch: { type: 'string', default: process.arch } } }).values;
assert.ok([process.arch, 'arm64'].includes(arch), `--arch: ${arch} is neither this machine's architecture nor arm64`);

const debian = debianRoot(arch === process.arch ? [] : ['qemu-user', 'libstdc++6-arm64-cross']);
const namespaces = ['--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
const checks = [process.execPath, '--test-reporter=spec', 'dist/test/release/tarball/main.js', debian, arch];
process.exitCode =
  spawnSync('unshare', [...namespaces, 'timeout', '--foreground', '30m', ...checks], { stdio: 'inherit' }).status ?? 1;
