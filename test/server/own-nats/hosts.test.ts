/** Starts the tests that need several hosts, each in a network namespace of its own. */
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { outputOf, Program } from '../../support/programs.js';

const env = { ...process.env, PATH: `${process.env.PATH ?? ''}:/usr/sbin:/sbin`, NODE_TEST_CONTEXT: undefined };
const trial = [
  'ip link add name hub type bridge',
  'ip link add name a type veth peer name b',
  'tc qdisc add dev a root tbf rate 1mbit burst 64kb latency 1ms',
  'unshare -n nsenter -n -t $$ true',
].join(' && ');
const skip = spawnSync('unshare', ['-rn', 'sh', '-c', trial], { env }).status !== 0 && 'no network namespaces';

async function runInside(file: string): Promise<void> {
  const inside = fileURLToPath(new URL(file, import.meta.url));
  await outputOf(new Program('unshare', ['-rn', process.execPath, '--test-reporter=spec', inside], { env }).ended);
}

test('a cluster on three hosts survives a partition and a slow link', { skip }, () => runInside('three-hosts.js'));

test('a replica survives a slow link and a pulled cable', { skip }, () =>
  runInside('../../process/edge/real-cable.js'),
);
