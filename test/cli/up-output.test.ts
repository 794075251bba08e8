/** The commands that `quorate up` prints work in the shell in which they are read. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { program } from '../../cli/up/node-process.js';
import { callOf, whatToTry } from '../../cli/up/output.js';
import type { Running } from '../../cli/up/output.js';

const bin = dirname(program);
const root = dirname(dirname(bin));

test('a program is called by its path from where the user is, or by the whole path where that is not known', () => {
  const call = (folder: string | null) => callOf('quoratectl', { folder, environment: {} });
  assert.equal(call(root), 'deploy/bin/quoratectl');
  assert.equal(call(join(root, 'docs')), '../deploy/bin/quoratectl');
  assert.equal(call(bin), './quoratectl');
  assert.equal(call(null), join(bin, 'quoratectl'));
});

describe('flags say where the cluster is', () => {
  const running: Running = {
    names: ['n1'],
    clusterName: 'quorate',
    servers: ['nats://127.0.0.1:4222'],
    access: new Map(),
    directory: '/data',
    logs: '/data/logs',
    clientUrls: [],
    metricsUrls: [],
  };
  const commands = (changed: Partial<Running>, environment: Readonly<Record<string, string>> = {}) =>
    whatToTry({ ...running, ...changed }, { folder: root, environment })
      .split('\n')
      .flatMap((line) => (line.startsWith('  ') ? [line.trim()] : []));

  test('none where everybody looks first', () => {
    assert.deepEqual(commands({}), [
      'deploy/bin/quoratectl put greeting hello',
      'deploy/bin/quoratectl get greeting',
      'deploy/bin/quorate inspect',
    ]);
  });

  test('all where a variable of the shell names another cluster', () => {
    const [put, , inspect] = commands({}, { QUORATECTL_SERVERS: 'nats://production:4222' });
    assert.equal(put, 'deploy/bin/quoratectl put greeting hello --servers=nats://127.0.0.1:4222');
    assert.equal(inspect, 'deploy/bin/quorate inspect');
  });

  test('and the credentials; what is secret is named, and not shown', () => {
    const access = new Map([
      ['nats-user', 'app'],
      ['nats-password', 'not for everybody'],
      ['election-timeout', '1000'],
    ]);
    const [put, , inspect] = commands({ access, clusterName: 'mine', servers: ['nats://app:s3cret@host:4222'] });
    const flags = '--cluster-name=mine --nats-user=app';
    assert.equal(
      put,
      `deploy/bin/quoratectl put greeting hello ${flags}  # with QUORATECTL_SERVERS and QUORATECTL_NATS_PASSWORD`,
    );
    assert.equal(inspect, `deploy/bin/quorate inspect ${flags}  # with QUORATE_SERVERS and QUORATE_NATS_PASSWORD`);
  });
});
