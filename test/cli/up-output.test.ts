/** The commands that `quorate up` prints work in the shell in which they are read. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';
import { beforeEach, describe, test } from 'node:test';
import { program } from '../../cli/up/node-process.js';
import { callOf, whatToTry } from '../../cli/up/output.js';
import type { Running } from '../../cli/up/output.js';
import { temporaryDirectory } from '../support/directories.js';

let directory = '';
beforeEach(() => (directory = realpathSync(temporaryDirectory())));

const bin = dirname(program);
const root = dirname(dirname(bin));

function folderWith(name: string, link: boolean): string {
  const folder = join(directory, name);
  mkdirSync(folder, { recursive: true });
  const file = join(folder, 'quoratectl');
  if (link) symlinkSync(join(bin, 'quoratectl'), file);
  else {
    writeFileSync(file, '#!/bin/sh\n');
    chmodSync(file, 0o755);
  }
  return folder;
}

describe('a program is called', () => {
  const call = (folder: string | null, ...path: readonly string[]) =>
    callOf('quoratectl', { folder, environment: { PATH: path.join(delimiter) } });

  test('by its name where that is on PATH, unless it is another one’s', () => {
    const [ours, others] = [folderWith('ours', true), folderWith('others', false)];
    assert.equal(call(directory, '/nowhere', ours, others), 'quoratectl');
    assert.notEqual(call(directory, others, ours), 'quoratectl');
  });

  test('by npx in a project that has it, and below; npm’s own folders on PATH are not the user’s', () => {
    const folder = folderWith('app/node_modules/.bin', true);
    const deep = join(directory, 'app', 'src', 'deep');
    mkdirSync(deep, { recursive: true });
    assert.equal(call(deep, folder), 'npx quoratectl');
    assert.equal(resolve(directory, call(directory, folder)), join(bin, 'quoratectl'));
  });

  test('by its path from where the user is, or the whole path where that is not known', () => {
    assert.equal(call(root), 'deploy/bin/quoratectl');
    assert.equal(call(join(root, 'docs')), '../deploy/bin/quoratectl');
    assert.equal(call(bin), './quoratectl');
    assert.equal(call(null), join(bin, 'quoratectl'));
  });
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
