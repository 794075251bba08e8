/** Global flags, environment variables, refused flags, help and completion. */
import assert from 'node:assert/strict';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { version as ownVersion } from '../../../server/system/version.js';
import { connectCluster, connectOptions } from '../../../cli/quoratectl/cluster/connect.js';
import { readCommandLine } from '../../../cli/quoratectl/command-line/arguments.js';
import type { Globals } from '../../../cli/quoratectl/globals.js';
import { buildProgram } from '../../../cli/quoratectl/program.js';
import { runCommandLine } from '../../../cli/quoratectl/run.js';
import { fakeCluster, header, runCtl } from './fake-cluster.js';
import { scriptedTerminal } from './scripted-terminal.js';

async function globalsOf(
  words: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<Globals> {
  const seen: Globals[] = [];
  await runCommandLine(words, {
    terminal: scriptedTerminal(),
    environment,
    connect: async (globals) => {
      seen.push(globals);
      return fakeCluster({ compact: async () => ({ header }) });
    },
  });
  const [globals] = seen;
  assert.ok(globals, 'the command connected');
  return globals;
}

test('global flags stand before or after the command, and beat the environment', async () => {
  const environment = { QUORATECTL_SERVERS: 'nats://elsewhere:1', QUORATECTL_COMMAND_TIMEOUT: '1m' };
  const globals = await globalsOf(
    ['--servers', 'nats://here:2', 'compaction', '5', '--cluster-name=other'],
    environment,
  );
  assert.equal(globals.servers, 'nats://here:2');
  assert.equal(globals.clusterName, 'other');
  assert.equal(globals.commandTimeout, 60_000);
  assert.equal(globals.dialTimeout, 2_000);
});

test('flags and variables are understood as people write them', async () => {
  const environment = { QUORATECTL_HEX: 'yes', QUORATECTL_DIAL_TIMEOUT: '3 sec', QUORATECTL_CACERT: '~/ca.pem' };
  const words = ['compaction', '5', '--debug=Off', '--command-timeout=', '--servers=" a:1, b:2, "', '-w', 'JSON'];
  const globals = await globalsOf(words, environment);
  assert.deepEqual(
    [globals.hex, globals.debug, globals.dialTimeout, globals.commandTimeout, globals.cacert],
    [true, false, 3_000, 5_000, join(homedir(), 'ca.pem')],
  );
  assert.deepEqual(connectOptions({ ...globals, cacert: '' }).servers, ['a:1', 'b:2']);
});

test('the last of several short flags in one word takes its value with or without =', () => {
  const formatIn = (word: string) => readCommandLine(buildProgram(), ['txn', word]).settings.get('write-out');
  assert.deepEqual(['-iw=json', '-iwjson', '-w=json', '-w==json'].map(formatIn), ['json', 'json', 'json', '=json']);
});

test('what is not understood is refused with what would be right', async () => {
  const refusals: readonly (readonly [readonly string[], RegExp])[] = [
    [['--hex=maybe', 'get', 'a'], /"maybe" for "--hex" flag: .*; it takes true or false\n/],
    [
      ['--command-timeout=5', 'get', 'a'],
      /"5" for "--command-timeout" flag: .*; it takes a duration such as 500ms, 5s/,
    ],
    [['get', 'a', '--limit=few'], /"few" for "--limit" flag: .*; it takes a whole number\n/],
    [['get', 'a', '-w', 'xml'], /unsupported output format; -w takes simple, json, .*, not "xml"\n/],
    [['get', 'a', '--order=up'], /bad sort order up; it takes ascend or descend\n/],
    [['get', 'a', '--consistency=x'], /unknown consistency flag "x"; it takes l \(linearizable\) or s/],
  ];
  for (const [words, result] of refusals) {
    const { stderr, code } = await runCtl(words);
    assert.match(stderr, result);
    assert.notEqual(code, 0);
  }
});

test('an environment variable with a bad value is named', async () => {
  const { stderr, code } = await runCtl(['version'], { environment: { QUORATECTL_DIAL_TIMEOUT: '2' } });
  assert.match(
    stderr,
    /^Error: invalid value "2" for QUORATECTL_DIAL_TIMEOUT: time: missing unit in duration "2"; it takes a duration/,
  );
  assert.equal(code, 128);
});

test('flags without meaning here are refused with what to use instead', async () => {
  for (const words of [
    ['--endpoints=x', 'get', 'a'],
    ['get', 'a', '--endpoints', 'x'],
    ['-d', 'x', 'get', 'a'],
  ]) {
    const { stdout, stderr, code } = await runCtl(words);
    assert.match(
      stderr,
      /^Error: --(endpoints|discovery-srv) does not apply to Quorate: name the NATS servers with --servers/,
    );
    assert.equal(code, 128);
    assert.equal(stdout, '');
  }
});

test("NATS's ways in reach the client", async () => {
  const globals = await globalsOf([
    'compaction',
    '5',
    '--servers=a:1, b:2',
    '--nats-user=u',
    '--nats-password=p',
    '--cacert=ca',
  ]);
  const { servers, user, password, tls, timeoutMs } = connectOptions(globals);
  assert.deepEqual(
    { servers, user, password, tls, timeoutMs },
    {
      servers: ['a:1', 'b:2'],
      user: 'u',
      password: 'p',
      tls: { ca: 'ca', cert: undefined, key: undefined },
      timeoutMs: 5_000,
    },
  );
  await assert.rejects(connectCluster({ ...globals, cacert: '', cert: 'c' }), {
    message: /^--key is missing: --cert requires it\n--cert: "c" cannot be read/,
    exitCode: 128,
  });
});

test('--debug prints the settings, but no secret', async () => {
  const { stderr } = await runCtl(['compaction', '5', '--debug', '--nats-token=secret'], {
    cluster: { compact: async () => ({ header }) },
  });
  assert.match(stderr, /^QUORATECTL_SERVERS=nats:\/\/127.0.0.1:4222$/m);
  assert.match(stderr, /^QUORATECTL_NATS_TOKEN=\*\*\*$/m);
});

test('commands of later versions are unknown, and keep their beginnings', async () => {
  const alarm = await runCtl(['alarm', 'list']);
  assert.match(alarm.stderr, /^Error: unknown command "alarm" for "quoratectl"; Quorate does not support/);
  assert.equal(alarm.code, 1);
  assert.match((await runCtl(['m'])).stderr, /^Error: unknown command "m" for "quoratectl"; /);
  assert.equal((await runCtl(['vers'])).stdout, `quoratectl version: ${ownVersion}\nAPI version: 3.6\n`);
});

test('help of a command, by flag and by name', async () => {
  const [byFlag, byName] = [await runCtl(['del', '--help']), await runCtl(['help', 'del'])];
  assert.deepEqual(byFlag, byName);
  assert.match(
    byFlag.stdout,
    /^Delete a key.*\n\nUsage: quoratectl del \[flags\] <key> .*\n\nExamples:\n( {2}quoratectl del .*\n)+\nFlags:\n/,
  );
  assert.match(byFlag.stdout, /\n {2}--prev-kv +Print what was deleted\n/);
  const unknown = await runCtl(['help', 'nonsense']);
  assert.equal(unknown.stderr, 'Unknown help topic [`nonsense`]\n');
  assert.equal(unknown.code, 0);
});

test("PowerShell's completion script has the commands and flags in it", async () => {
  const { stdout, code } = await runCtl(['completion', 'powershell']);
  assert.equal(code, 0);
  for (const choice of [/'\/endpoint' = 'health status hashkv --/, /'\/del' = '.*--prev-kv .*--servers /]) {
    assert.match(stdout, choice);
  }
  assert.match((await runCtl(['completion'])).stderr, /^Error: accepts 1 arg\(s\), received 0; it takes bash, zsh/);
});

test('[safety] an empty value, or a TTL of 0, is refused before any request', async () => {
  const lines = [
    ...['put k v --ttl-ms=', 'put k v --ttl-ms=0', 'put k v --ttl-ms=0s', 'put k v --lease=', 'lease grant 0'],
    ...['lease grant 60 --ttl-ms=0', 'lock l --ttl=', 'lock l --ttl=0', 'get k --rev=', 'watch k --rev='],
    ...[
      'del  --prefix',
      'role grant-permission r read  --prefix',
      'role grant-permission r read  z',
      'export ',
      'undo k --to 2 --lease=',
      'undo k --to 2 --seen=0',
      'lease grant --ttl-ms=0',
    ],
    ...['del k --servers=', 'del k --cluster-name=', 'defrag --members=', 'member add n4 --learner='],
    ...['--prefix= --prune', '--dest-prefix=', '--dest-servers='].map(
      (flag) => `make-mirror --dest-cluster-name=b ${flag}`,
    ),
  ];
  const connect = () => assert.fail('it connected');
  for (const line of lines) {
    const { code, stderr } = await runCtl(line.split(' '), { connect });
    assert.equal(code, 128, `${line}: ${stderr}`);
    assert.match(stderr, /is empty|is 0|not both/, line);
  }
  for (const request of ['put k v --ttl-ms=0', 'put k v --ttl-ms ""', 'del "" --prefix']) {
    assert.equal((await runCtl(['txn'], { stdin: `\n${request}\n\n\n`, connect })).code, 128, request);
  }
});

test('[safety] a line for which etcdctl only shows its help runs no command', async () => {
  const connect = () => assert.fail('it connected');
  for (const help of ['--help=1', '-h=t'])
    assert.match((await runCtl(['del', 'a', help], { connect })).stdout, /Delete/);
  assert.match((await runCtl(['--', 'del', 'a'], { connect })).stderr, /must come before --/);
});

test('a word that looks like a flag stays as it was typed, as an argument and as the value of a flag', () => {
  const program = buildProgram();
  const read = (...words: string[]) => readCommandLine(program, words);
  for (const word of [
    '-w=5',
    '-h=db1',
    '-wjson',
    '-h',
    '-5',
    '-',
    '--',
    '--help',
    '--hex=a=b',
    '=a',
    '-w=a\nb',
    ' a ',
  ]) {
    const { words, dashAt, helpWanted, flagNames } = read('lock', 'l', '--hex', '--', word, 'b', word);
    assert.deepEqual([words, dashAt, helpWanted, [...flagNames]], [['l', word, 'b', word], 1, false, ['hex']]);
    for (const flag of [['--password', word], [`--password=${word}`]]) {
      for (const line of [read(...flag, 'get', 'k'), read('get', ...flag, 'k')])
        assert.deepEqual([line.words, [...line.settings], line.helpWanted], [['k'], [['password', word]], false]);
    }
  }
  assert.deepEqual(read('put', '', '-', '--help=false').words, ['', '-']);
  assert.deepEqual(
    ['--help=false', '-h=0', '--help=no'].map((word) => read('get', word).helpWanted),
    [false, false, true],
  );
  assert.equal(read('--hex', 'get', '--limit=1', 'k', '--limit', '2').settings.get('limit'), '2');
});

test('an empty value is taken where it means none, and a blank one is refused like an empty one', () => {
  const read = (line: string) => readCommandLine(buildProgram(), line.split('|'));
  const taken = ['get|--order=|--sort-by=|--user=|--replica=', 'make-mirror|--dest-user=', 'get|--rev=|--help'];
  for (const line of [...taken, 'context|save|a|--servers=']) read(line);
  for (const line of ['get|--data-dir=', 'make-mirror|--dest-cluster-name=', 'get|--servers| ', 'put|--lease=""'])
    assert.throws(() => read(line), /is empty/, line);
});

test('[safety] an argument that is not UTF-8 is refused if it would be stored, and else gets a warning', async () => {
  const stored = ['put ? v', 'put k ?', 'del ?', 'lock ?', 'put k -- --user=?', 'context save a --password ?'];
  const outcomes = [
    [/^Error: argument \d is not valid UTF-8/, stored],
    [/^Warning.*\n.*far enough/, ['get ?', 'ls ?', 'watch ?', 'export ?', 'lock l echo ?']],
    [/^Error: far enough/, ['put k v --user=a:?', 'put k v --user a --password ?']],
  ] as const;
  const connect = () => Promise.reject(new Error('far enough'));
  for (const [text, lines] of outcomes) {
    for (const line of lines) {
      const { stderr } = await runCtl(line.replace('?', 'a\uFFFD').split(' '), { connect });
      assert.match(stderr, text, line);
    }
  }
});

test("a misspelled variable, or one for a command's flag, stops the command unless it is allowed", async () => {
  const codeOf = async (name: string, ...flags: string[]) =>
    (await runCtl(['version', ...flags], { environment: { [name]: '1' } })).code;
  for (const name of ['QUORATECTL_CLUSTERNAME', 'QUORATECTL_DRY_RUN', 'QUORATECTL_TTL_MS']) {
    const codes = [await codeOf(name), await codeOf(name, '--allow-unknown-variables'), await codeOf(name, '--help')];
    assert.deepEqual(codes, [128, 0, 0], name);
  }
  for (const name of ['HEX', 'WATCH_KEY', 'COMPLETION_TIMEOUT']) assert.equal(await codeOf(`QUORATECTL_${name}`), 0);
});
