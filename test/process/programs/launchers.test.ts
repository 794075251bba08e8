/** The ways to start our programs, and what they inherit and pass on. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { projectRoot, temporaryDirectory } from '../../support/directories.js';
import { Program, quoratectlPath, run } from '../../support/programs.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ clusterName: 'launchers', nodes: 1 });
const cwd = temporaryDirectory();
const env = {
  PATH: `${dirname(quoratectlPath)}:${dirname(process.execPath)}:${process.env['PATH']}`,
  QUORATECTL_SERVERS: cluster.servers.join(','),
  QUORATECTL_CLUSTER_NAME: cluster.clusterName,
  QUORATECTL_COMMAND_TIMEOUT: '1m',
  QUORATECTL_DIAL_TIMEOUT: '1m',
};
const skip = process.platform !== 'linux' && 'needs /proc';

const shell = (script: string) => new Program('bash', ['-c', script, quoratectlPath], { cwd, env, detached: true });

test("npm's links name Node.js in their first line, which its shims on Windows run", async () => {
  const { bin } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')) as { bin: object };
  for (const path of Object.values(bin) as string[]) {
    const file = join(projectRoot, path);
    assert.match(readFileSync(file, 'utf8'), /^#!\/usr\/bin\/env node\n/);
    assert.equal((await run(file, ['--help'], { env })).code, 0);
  }
});

test('each program tells an older Node.js in one sentence what it needs', async () => {
  const NODE_OPTIONS = `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'24.1.0'})`;
  for (const name of ['quorate', 'quorate-etcd', 'quoratectl']) {
    const { code, stderr } = await run(name, ['--help'], { env: { ...env, NODE_OPTIONS } });
    assert.match(`${code} ${stderr}`, /^1 quorate: this is Node\.js 24\.1\.0, but Quorate needs 26 or newer.*\n$/);
  }
});

test("the command of a lock gets variables with odd names, and none of the launcher's", async () => {
  symlinkSync(process.execPath, join(cwd, 'node'));
  const script = `f() { :; }; export -f f; env 'a.b=c=d' PATH="$PWD" "$0" lock odd -- /usr/bin/env`;
  const { stdout } = await shell(script).ended;
  assert.match(stdout, /^a\.b=c=d$/m);
  assert.match(stdout, /^BASH_FUNC_f\W+=/m);
  assert.doesNotMatch(stdout, /_QUORATE_(SIGHUP|ENV)/i);
});

test('the command of a lock gets large functions, and its options where sh is bash', { skip }, async () => {
  const functions = `for n in 1 2 3 4 5; do eval "f$n() { : $(printf %030000d 0); }"; export -f f$n; done`;
  const check = `lock large -- bash -c 'f1 && f2 && f3 && f4 && f5 && echo $SHELLOPTS $PWD'`;
  const script = `set -o pipefail; export SHELLOPTS; ${functions}; ln -s "$BASH" sh
    echo $SHELLOPTS $PWD; "$0" ${check}; ./sh "$0" ${check}`;
  const { stdout } = await shell(script).ended;
  const [expected = ''] = stdout.split('\n');
  assert.equal(stdout, `${expected}\n`.repeat(3));
});

test("the launchers need no flag of env, which BusyBox's lacks", () => {
  for (const name of ['quorate', 'quoratectl']) {
    assert.match(readFileSync(join(dirname(quoratectlPath), name), 'utf8'), /^#!\/bin\/sh\n/);
  }
});

test('an argument that is not UTF-8 is refused', async () => {
  const { stdout, stderr } = await shell(String.raw`quoratectl put latin/$'M\374ller' 1; echo $?
    quoratectl put latin/ $'\374'; echo $?; quoratectl get latin/ --prefix`).ended;
  assert.equal(stdout, '128\n128\n');
  assert.match(stderr, /argument 2 is not valid UTF-8[^]*argument 3 is not/);
});

test('an argument that is not UTF-8 causes only a warning where it is not stored', { skip }, async () => {
  const { stdout, stderr } = await shell(String.raw`
    quoratectl lock job -- sh -c $'echo ran # f\374r'
    quoratectl get $'\374'; echo $?
    quoratectl lock $'\374' true; echo $?`).ended;
  assert.equal(stdout, 'ran\n0\n128\n');
  assert.match(stderr, /^Warning: argument 6 .*\nWarning: argument 2 /);
});

for (const [start, isIgnored] of Object.entries({ '"$0"': false, 'nohup "$0"': true, 'node "$0"': false })) {
  test(`a child ${isIgnored ? 'ignores' : 'gets'} SIGHUP: ${start}`, { skip }, async () => {
    const { stdout } = await shell(`${start} lock hangup -- grep SigIgn /proc/self/status; :`).ended;
    assert.match(stdout, isIgnored ? /^SigIgn:.*[13579bdf]$/m : /^SigIgn:.*[02468ace]$/m);
  });
}

for (const [output, redirection] of Object.entries({ file: '2>log', pipe: '' })) {
  test(`without a launcher, nohup protects a lock whose output is a ${output}`, async () => {
    const command = `sh -c 'kill -HUP $PPID; quoratectl get ${output}/ --prefix'`;
    const { code, stdout } = await shell(`exec env nohup node "$0" lock ${output} -- ${command} ${redirection}`).ended;
    assert.ok(stdout.startsWith(`${output}/`), stdout);
    assert.equal(code, 0);
  });
}

for (const [kind, redirection] of Object.entries({ socket: '', pipe: '< <(cat)' })) {
  test(`a ${kind} as standard input holds no thread that the output needs`, async () => {
    const { header } = await (await cluster.connect()).kv.put(kind, 'value');
    const watch = shell(`UV_THREADPOOL_SIZE=1 exec quoratectl watch -i ${redirection}`);
    watch.child.stdin.write(`watch ${kind} --rev ${header.revision}\n`);
    await watch.printed(/value/);
    watch.child.stdin.end();
    assert.equal((await watch.ended).code, 3);
  });
}

test('in a small container, a backlog of output gets only a part of the memory', async () => {
  const module = new URL('../../../cli/quoratectl/terminal/terminal.js', import.meta.url).href;
  const isBacklogged = async (memory_mib: number, output_mib: number): Promise<boolean> => {
    const script = `process.constrainedMemory = () => ${memory_mib} * 2 ** 20;
      const { processTerminal } = await import('${module}');
      const terminal = processTerminal();
      terminal.out(Buffer.alloc(${output_mib} * 2 ** 20));
      terminal.flush();
      console.error(terminal.isBacklogged());
      process.exit();`;
    return JSON.parse((await run(process.execPath, ['--input-type=module', '-e', script])).stderr) as boolean;
  };
  assert.equal(await isBacklogged(128, 20), true);
  assert.equal(await isBacklogged(128, 12), false);
  assert.equal(await isBacklogged(256, 50), false);
});
