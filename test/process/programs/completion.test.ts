/** Tab in real shells, with keys that a shell must quote. What is completed is run: it must find that very key. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { freePorts } from '../support/ports.js';
import { temporaryDirectory } from '../../support/directories.js';
import { withListener } from '../../support/listener.js';
import { quoratectlPath } from '../../support/programs.js';
import { openShell, shellNames, whatIsMissing } from './typed-shell.js';
import type { TypedShell } from './typed-shell.js';
import { withCluster } from '../support/with-cluster.js';

const home = temporaryDirectory();

/** What shells give a meaning of their own, beside the colon, at which bash begins a new word. */
const special = 'all "$HOME` !x \'{a,b}*[c]?;&|<>(d)#~\\ü☃𝄞';

/** What is typed before Tab, and the key that it must come to. */
const keys: readonly (readonly [typed: string, key: string])[] = [
  ['a', special],
  ['"al', special],
  ["'al", special],
  ['all\\ ', special],
  ['b:colon:s', 'b:colon:separated=x'],
  ['many/7', 'many/7/only'],
  ['-- -m', '-minus'],
];

const environment = (): NodeJS.ProcessEnv => ({
  PATH: [home, process.env.PATH].join(delimiter),
  HOME: home,
  LANG: 'C.UTF-8',
  TERM: 'xterm',
  PS1: '> ',
  QUORATECTL_SERVERS: cluster.servers.join(','),
  QUORATECTL_CLUSTER_NAME: cluster.clusterName,
  QUORATECTL_COMPLETION_TIMEOUT: '60s',
});

const cluster = await withCluster({ clusterName: 'shell', nodes: 1 });
before(async () => {
  symlinkSync(quoratectlPath, join(home, 'quoratectl'));
  const client = await cluster.connect();
  for (const key of new Set([...keys.map(([, key]) => key), 'many/8/a'])) await client.kv.put(key, `<${key}>`);
});

/** As the scripts ask, but with an answer that no shell has read. */
const offers = (words: readonly string[], more: NodeJS.ProcessEnv = {}) => {
  const asked = ['__complete', 'fish', 'quoratectl', ...words];
  const { stdout, stderr, status } = spawnSync(quoratectlPath, asked, {
    encoding: 'utf8',
    env: { ...environment(), ...more },
  });
  return { offered: stdout.split('\n').map((line) => line.split('\t')[0]), stderr, status };
};

test('many keys are offered as far as their next slash, and all of them where they are few', async () => {
  const client = await cluster.connect();
  const names = Array.from({ length: 120 }, (_, number) => `lots/of/${number}`);
  await Promise.all(['lots', 'lots/and/more', ...names, 'lots/z'].map((key) => client.kv.put(key, '')));
  await client.close();
  assert.deepEqual(offers(['get', 'lots/']).offered, ['words', 'lots/and/', 'lots/of/', 'lots/z', '']);
  assert.deepEqual(offers(['get', 'lots/of/11']).offered.length, 13); // 11, 110 to 119
  assert.ok(offers(['get', '']).offered.includes('lots/'));
});

test('without a cluster, completion offers nothing and prints no error', async (t) => {
  const silent = await withListener(t);
  const [gone] = await freePorts(1);
  for (const port of [gone, silent.port]) {
    const words = ['--servers', `nats://127.0.0.1:${port}`, 'get', 'a'];
    const answer = offers(words, { QUORATECTL_COMPLETION_TIMEOUT: '' });
    assert.deepEqual(answer, { offered: ['words', ''], stderr: '', status: 0 });
  }
});

for (const name of shellNames) {
  const missing = whatIsMissing(name);
  describe(name, { skip: missing === undefined ? false : `${missing} is not installed` }, () => {
    let shell: TypedShell;
    before(async () => {
      shell = await openShell(name, environment());
    });
    after(() => shell.close());

    for (const [typed, key] of keys) {
      test(`get ${typed}⇥`, async () => {
        const shown = await shell.type(`quoratectl get --print-value-only ${typed}\t`);
        assert.ok(shown.includes(`<${key}>`), shown);
      });
    }

    test('commands, flags, their values and files', async () => {
      const healthy = /\[\{"endpoint":"n1","health":true/;
      assert.match(await shell.type('quoratectl endp\thea\t--write-o\tjs\t'), healthy);
      assert.match(await shell.type('quoratectl endpoint health --write-out=js\t'), healthy);
      assert.match(await shell.type('quoratectl get a --cacert=LICEN\t'), /LICENSE" is not a certificate/);
    });
  });
}
