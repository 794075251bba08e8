/** What `quorate serve` refuses to start with, and what it says then: exit code 2. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { freePorts } from '../support/ports.js';
import { program } from '../../../cli/up/node-process.js';
import { startTestCluster } from '../support/cluster.js';
import type { ProcessCluster } from '../support/cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { Program } from '../../support/programs.js';

function run(...args: readonly string[]): { readonly code: number | null; readonly stderr: string } {
  const { status, stderr } = spawnSync(process.execPath, [program, ...args], { encoding: 'utf8', timeout: 60_000 });
  return { code: status, stderr };
}

/** A data directory that nothing must have been written to. */
const never = join(tmpdir(), `quorate-never-${process.pid}`);

const [freePort] = await freePorts(1);
const taken = `http://127.0.0.1:${freePort}`;

describe('a command line that is not usable', () => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [['serve'], /--name is required/],
    [
      ['serve', '--name', 'n1', '--heartbeat-interval', 'soon'],
      /--heartbeat-interval: invalid value "soon": expected a whole number/,
    ],
    [['serve', '--name', 'n1', '--hartbeat-interval', '100'], /unknown option '--hartbeat-interval'/],
    [
      ['serve', '--name', 'n1', '--data-dir', '/dev/null/x'],
      /--data-dir: "\/dev\/null\/x" is not a writable directory/,
    ],
    [['up', '--data-dir', '/dev/null/x'], /--data-dir: "\/dev\/null\/x" is not a writable directory/],
    [['serve', '--name', 'n1', '--peer-key-file', '/none'], /--peer-key-file: "\/none" cannot be read/],
    [
      ['serve', '--name', 'n1', '--data-dir', never, '--listen-client-urls', 'http://192.0.2.1:2379'],
      /--listen-client-urls: http:\/\/192.0.2.1:2379 has no TLS and is not a loopback address/,
    ],
    [
      ['up', '--data-dir', never, '--listen-client-urls', 'http://127.0.0.1:1,http://127.0.0.1:2'],
      /--listen-client-urls: got 2 for 3 nodes \(http:\/\/127.0.0.1:1,http:\/\/127.0.0.1:2\): expected one URL/,
    ],
    [
      ['up', '--data-dir', never, '--advertise-client-urls', 'http://127.0.0.1:1,http://127.0.0.1:2'],
      /--advertise-client-urls: got 2 for 3 nodes .*: expected one URL per node, or one for all/,
    ],
    [
      ['up', '--data-dir', never, '--nodes', '1', '--listen-client-urls', 'http://192.0.2.1:2379'],
      /--listen-client-urls: http:\/\/192.0.2.1:2379 has no TLS and is not a loopback address/,
    ],
    [
      [
        ...['up', '--data-dir', never, '--nodes', '1', '--insecure-listen'],
        ...['--listen-client-urls', 'http://192.0.2.1:2379'],
      ],
      /--listen-client-urls: http:\/\/192.0.2.1:2379 is unavailable: /,
    ],
    [
      [
        ...['up', '--data-dir', never, '--nodes', '1', '--listen-metrics-urls', taken],
        ...['--listen-client-urls', taken],
      ],
      new RegExp(`--listen-client-urls: ${taken} is unavailable: address already in use`),
    ],
    [['up', '--nodes', '0'], /--nodes: invalid value "0"/],
    [['up', 'now'], /too many arguments/],
    [['serve', '--nats-password', 'correct', 'horse'], /but got 1\.\n\(quorate serve --help/],
    [['destroy'], /unknown command 'destroy'/],
  ];
  for (const [args, output] of cases) {
    test(args.join(' ').replaceAll(taken, 'URL'), () => {
      const { code, stderr } = run(...args);
      assert.match(stderr, output);
      assert.equal(code, 2);
      assert.ok(!existsSync(never), 'nothing is half started');
    });
  }
});

test('what may not be meant is started all the same, with a warning', async (t) => {
  if (!existsSync('/dev/shm')) return t.skip('no file system in memory at hand');
  const directory = temporaryDirectory('/dev/shm');
  const [port] = await freePorts(1);
  const where = ['--name', 'n1', '--data-dir', directory, '--initial-members', 'n1,n2', '--log-format', 'json'];
  // This machine, and not by one of the names by which it is known.
  const servers = ['--servers', `nats://localhost:${port},nats://[::ffff:127.0.0.1]:${port}`];
  const env = { QUORATE_NODES: '3' };
  const node = new Program(process.execPath, [program, 'serve', ...where, ...servers], { env });
  t.after(() => node.stop('SIGKILL'));
  const [reported] = await node.printed(/^.*?waiting for a NATS server/s, 'stderr');
  assert.match(reported, /"warn".*the NATS servers require no credentials/);
  assert.match(reported, /"warn".*peer traffic is not authenticated/);
  assert.match(reported, /"warn".*2 tolerates no more failures than a cluster of 1.*an even number of members/);
  assert.match(reported, /"warn".*the data directory is in memory/);
});

describe('a data directory that is not usable', () => {
  let cluster: ProcessCluster;
  before(async () => {
    cluster = await startTestCluster({ nodes: 1 });
  });
  after(() => cluster.stop());

  const serve = (name: string, ...more: readonly string[]) =>
    run(
      ...['serve', '--name', name, '--cluster-name', cluster.clusterName, '--servers', cluster.servers.join(',')],
      ...['--data-dir', cluster.dataDirectory('n1'), '--peer-key-file', join(cluster.directory, 'peer.key'), ...more],
    );

  test('is one that another process has', () => {
    const { code, stderr } = serve('n1');
    assert.match(stderr, /another process|in use|locked/);
    assert.equal(code, 2);
  });

  test('is one that belongs to another name', async (t) => {
    await cluster.kill('n1', 'SIGTERM');
    t.after(() => cluster.start('n1'));
    const { code, stderr } = serve('n2');
    assert.match(stderr, /this data directory belongs to node n1, not to n2/);
    assert.equal(code, 2);
  });

  test('is a file', () => {
    const path = join(cluster.directory, 'a-file');
    writeFileSync(path, '');
    const { code, stderr } = run('serve', '--name', 'n1', '--data-dir', path);
    assert.match(stderr, /--data-dir: ".*a-file" is not a writable directory/);
    assert.equal(code, 2);
  });
});
