/** A mistyped command line is answered in one line: what is wrong, which word, and what would be right. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { runCtl } from './fake-cluster.js';

type Mistake = readonly [line: string, said: string, code?: number];

const mistakes: Readonly<Record<string, readonly Mistake[]>> = {
  flags: [
    ['get foo --prefx', 'unknown flag: --prefx; did you mean --prefix?'],
    ['get foo --keys', 'unknown flag: --keys; did you mean --keys-only?'],
    ['get foo --creds x', 'unknown flag: --creds; did you mean --nats-creds?'],
    ['get foo --timeout 3s', 'unknown flag: --timeout; did you mean --dial-timeout or --command-timeout?'],
    ['get foo --nonsense', 'unknown flag: --nonsense; quoratectl get --help lists its flags'],
    [
      'put foo bar --rev 3',
      'unknown flag: --rev; it is a flag of get, watch, log, diff, endpoint hashkv and make-mirror',
    ],
    [
      '--prefix get foo',
      'unknown flag: --prefix; put it after its command: get, del, watch, undo, check perf, check datascale, ' +
        'archive list, make-mirror, role grant-permission or role revoke-permission',
    ],
    ['--hexx get foo', 'unknown flag: --hexx; did you mean --hex?'],
    [
      'get foo --endpoint x',
      'unknown flag: --endpoint; --endpoints does not apply to Quorate: name the NATS servers with --servers, and ' +
        'choose members by name with --members',
    ],
  ],
  'single dashes': [
    ['get foo -prefix', 'bad flag syntax: -prefix; did you mean --prefix?'],
    ['get foo -write-out=json', 'bad flag syntax: -write-out; did you mean --write-out?'],
    ['get foo -debug', 'bad flag syntax: -debug; did you mean --debug?'],
    ['get -help', 'bad flag syntax: -help; did you mean --help?'],
    ['get foo -prefx', "unknown shorthand flag: 'p' in -prefx; did you mean --prefix?"],
    ['put foo -5', "unknown shorthand flag: '5' in -5; if it is not a flag, put -- before it"],
  ],
  commands: [
    ['gte foo', 'unknown command "gte" for "quoratectl"; did you mean get?'],
    ['set a b', 'unknown command "set" for "quoratectl"; did you mean put?'],
    ['start', 'unknown command "start" for "quoratectl"; did you mean quorate up?'],
    ['m list', 'unknown command "m" for "quoratectl"; did you mean member, move-leader or make-mirror?'],
    ['frobnicate', 'unknown command "frobnicate" for "quoratectl"; quoratectl help lists them'],
    ['lease grnat 5', 'unknown command "grnat" for "quoratectl lease"; did you mean grant?'],
    ['endpoint ping', 'unknown command "ping" for "quoratectl endpoint"; expected health, status or hashkv'],
    ['alarm list', 'unknown command "alarm" for "quoratectl"; Quorate does not support this etcdctl command'],
  ],
  values: [
    [
      'get foo --write-out jsn',
      'unsupported output format; -w takes simple, json, fields, table, protobuf, not "jsn"; did you mean json?',
      4,
    ],
    ['get foo --order=dsecend', 'bad sort order dsecend; it takes ascend or descend; did you mean descend?', 4],
    [
      'get foo --sort-by modfy',
      'bad sort target modfy; it takes create, key, modify, value or version; did you mean modify?',
      4,
    ],
    ['check perf --load=huge', 'unknown load option huge; it takes s, m, l or xl', 4],
    [
      'completion bsh',
      'invalid argument "bsh" for "quoratectl completion"; it takes bash, zsh, fish or powershell; did you mean ' +
        'bash or zsh?',
    ],
    ['get foo --limit', 'flag needs an argument: --limit; it takes a whole number'],
    ['get foo -w', "flag needs an argument: 'w' in -w; it takes simple, json, fields, table or protobuf"],
  ],
  'missing arguments': [
    [
      'get',
      'get command needs one argument as key and an optional argument as range_end; it takes a key, for example: ' +
        'quoratectl get foo',
      128,
    ],
    [
      'put',
      'put command needs 1 argument and input from stdin or 2 arguments; it takes a key and its value, for example: ' +
        'quoratectl put foo bar',
      128,
    ],
    [
      'lease revoke',
      'lease revoke command needs 1 argument; it takes an ID from lease list, for example: ' +
        'quoratectl lease revoke 326963a02758b527',
      128,
    ],
    ['watch', 'bad number of arguments; it takes a key, for example: quoratectl watch foo', 128],
    [
      'move-leader n9',
      'strconv.ParseUint: parsing "n9": invalid syntax; it takes a name or an ID from member list',
      128,
    ],
    [
      'context select',
      'context select needs 1 argument; it takes the name of a context, for example: quoratectl context select prod',
      128,
    ],
  ],
};

for (const [kind, lines] of Object.entries(mistakes)) {
  describe(kind, () => {
    for (const [line, result, code = 1] of lines) {
      test(line, async () => {
        assert.deepEqual(await runCtl(line.split(' ')), { stdout: '', stderr: `Error: ${result}\n`, code });
      });
    }
  });
}

test('every command that an error gives as an example is one', async () => {
  for (const line of Object.values(mistakes).flat()) {
    const [, example] = /for example: quoratectl (.*)$/.exec(line[1]) ?? [];
    if (example === undefined) continue;
    const { stderr } = await runCtl(example.split(' '));
    assert.match(stderr, /the test did not expect|^$|no directory to store contexts in/, example);
  }
});

test('[safety] an error does not repeat a password', async () => {
  const url = 'nats://app:hunter2@host';
  const flags = ['-password=hunter2', '-pasword=hunter2', '-uroot:hunter2', '--password:hunter2', '--pasword=hunter2'];
  flags.push('---password=hunter2', '--limit --password=hunter2', `--context=${url}`);
  const strays = ['--user root hunter2', '--password=a hunter2', '--nats-token a hunter2', 'root:hunter2'];
  const lines = [...flags.map((flag) => `get k ${flag}`), ...strays.map((words) => `${words} version`)];
  for (const line of [...lines, `make-mirror ${url}`]) {
    const { stderr } = await runCtl(line.split(' '), { connect: () => assert.fail('it connected') });
    assert.match(stderr, /unknown|invalid|unexpected|bad flag/, line);
    assert.doesNotMatch(stderr, /hunter2/);
  }
});
