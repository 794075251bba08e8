/** Every example runs against a real cluster and prints what a reader is told it shows. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { keysUnder } from '../process/support/keys-under.js';
import { type Example, startProgram } from './program.js';
import { withCluster } from '../process/support/with-cluster.js';

const cluster = await withCluster({ nodes: 1 });
const client = await cluster.connect();

/** What each prints, to the end; those that need more have a test of their own. */
const printed: Readonly<Record<string, readonly string[]>> = {
  '01-keys': [
    'put: a was one',
    'get: a is ONE, version 2',
    'prefix: a=ONE b=two c=three',
    'range [a, c): a b',
    'history: a was one when it was first put',
    'delete: 1 key',
    'after the compaction: etcdserver: mvcc: required revision has been compacted',
  ],
  '02-lease': [
    'granted: 2000 ms',
    'renewed three times: the key says here',
    'no longer renewed',
    'delete: lease expired',
    'keys left: 0',
  ],
  '03-lock': [
    'A has the lock',
    'B is in the queue',
    'A lets go',
    'B has the lock, and its fencing token is greater: true',
    "B's guarded write: true",
    'the watcher saw PUT, PUT, DELETE, DELETE',
  ],
  '07-liveness': ['alive: a b', 'a appeared', 'b appeared', 'b died', 'a left'],
  '11-raft': [
    'n1 leads in term 2',
    'n1 applies x=1',
    'n2 applies x=1',
    'n3 applies x=1',
    'n1 stops',
    'n3 leads in term 3',
    'n3 applies x=2',
    'n2 applies x=2',
  ],
};

for (const [name, lines] of Object.entries(printed)) {
  test(name, async () => {
    const program = startProgram(cluster, name);
    assert.equal(await program.ended, 0);
    assert.deepEqual(program.lines, lines);
  });
}

test('05-discovery: the live list follows what comes, leaves and crashes', async () => {
  const program = startProgram(cluster, '05-discovery', '200');
  assert.equal(await program.ended, 0);
  assert.deepEqual(program.lines, [
    'live: nobody',
    'live: a@10.0.0.1:80',
    'live: a@10.0.0.1:80 b@10.0.0.2:80',
    'live: a@10.0.0.1:80 b@10.0.0.2:80 c@10.0.0.3:80',
    'a deregisters',
    'live: b@10.0.0.2:80 c@10.0.0.3:80',
    'b crashes',
    'live: c@10.0.0.3:80',
  ]);
});

test('06-configuration: the last good value stays', async () => {
  const program = startProgram(cluster, '06-configuration');
  assert.equal(await program.ended, 0);
  assert.deepEqual(program.lines, [
    'begins with 2 workers',
    'now 3 workers',
    'still 3 workers: quorate: the configuration examples/configuration is not usable: workers is -1; it must be ≥ 1',
    'now 4 workers',
  ]);
});

test('08-tasks: each task through its states, and the attempt that failed by its name', async () => {
  const program = startProgram(cluster, '08-tasks');
  assert.equal(await program.ended, 0);
  const [mix, bake, failed, eat, ...rest] = program.lines;
  assert.deepEqual(rest, []);
  assert.match(mix ?? '', /^mix: .*Finished, after 1 attempt\(s\): mix: done$/);
  assert.match(bake ?? '', /^bake: .*Finished, after 2 attempt\(s\): bake: done$/);
  assert.equal(failed, 'bake: attempt 1 failed: the oven is cold');
  assert.match(eat ?? '', /^eat: .*Finished, after 1 attempt\(s\): eat: done$/);
});

test('09-progress: forward to 100 %', async () => {
  const program = startProgram(cluster, '09-progress');
  assert.equal(await program.ended, 0);
  const percents = program.lines.map((line) => Number.parseInt(line, 10));
  assert.deepEqual(
    percents,
    [...percents].sort((a, b) => a - b),
  );
  assert.equal(program.lines.at(-1), '100 % done');
});

test('04-election: one after the other, and after the loss of all nodes exactly one', async () => {
  const campaigners: Example[] = [];
  for (const name of ['a', 'b', 'c']) {
    const program = startProgram(cluster, '04-election', name);
    campaigners.push(program);
    await keysUnder(client, 'examples/election/', campaigners.length);
  }
  const [a, b, c] = campaigners as [Example, Example, Example];
  await a.prints(/^a leads$/);
  assert.deepEqual([b.lines, c.lines], [['b campaigns'], ['c campaigns']]);
  a.child.kill('SIGTERM');
  assert.equal(await a.ended, 0);
  await b.prints(/^b leads$/);
  assert.deepEqual(c.lines, ['c campaigns'], 'the third waits for the second');
  b.child.kill('SIGKILL');
  await c.prints(/^c leads$/);

  const again = ['d', 'e'].map((name) => startProgram(cluster, '04-election', name));
  await Promise.all(again.map((program) => program.prints(/ campaigns$/)));
  const all = [c, ...again];
  const before = all.map(({ lines }) => lines.length);
  await Promise.all(cluster.names.map((name) => cluster.kill(name)));
  // Each has noticed that its lease may be gone.
  await Promise.all(all.map((program, at) => program.prints(/^\w( lost its lease|: .*(lease|session))/, before[at])));
  await Promise.all(cluster.names.map((name) => cluster.start(name)));
  await Promise.all(all.map((program, at) => program.prints(/ campaigns$/, before[at])));
  await Promise.race(all.map((program, at) => program.prints(/ leads$/, before[at])));
  const leading = all.filter(({ lines }) => / leads$/.test(lines.at(-1) ?? ''));
  assert.equal(leading.length, 1, all.map(({ lines }) => lines.join(' | ')).join('\n'));
  for (const program of all) program.child.kill('SIGTERM');
  await Promise.all(all.map(({ ended }) => ended));
});

test('10-schedule: no tick runs twice when the holder is killed or paused', async () => {
  const programs = ['a', 'b', 'c'].map((name) => startProgram(cluster, '10-schedule', name, '200'));
  const nextOf = (among: readonly Example[]) =>
    Promise.any(among.map((program) => program.prints(/ runs tick /).then(() => program)));
  await keysUnder(client, 'examples/schedule/lock/', 3);
  const first = await nextOf(programs);
  first.child.kill('SIGKILL');
  const others = programs.filter((program) => program !== first);
  const second = await nextOf(others);
  second.child.kill('SIGSTOP');
  const third = await nextOf(others.filter((program) => program !== second));
  second.child.kill('SIGCONT');
  await keysUnder(client, 'examples/schedule/lock/', 2);
  await third.prints(/ runs tick /, third.lines.length);
  for (const { child } of others) child.kill('SIGTERM');
  assert.deepEqual(await Promise.all(others.map(({ ended }) => ended)), [0, 0]);
  const ticks = programs.flatMap(({ lines }) => lines.flatMap((line) => /tick (\d+)$/.exec(line)?.[1] ?? []));
  assert.deepEqual(ticks, [...new Set(ticks)]);
});

test('15-orders: another worker repeats the charge of a killed one, under the same key', async () => {
  const first = startProgram(cluster, '15-orders', 'work');
  for (const command of ['place', 'pay'])
    assert.equal(await startProgram(cluster, '15-orders', command, '17').ended, 0);
  await first.prints(/^charging/);
  first.child.kill('SIGKILL');
  const second = startProgram(cluster, '15-orders', 'work');
  await second.prints(/is paid$/);
  second.child.kill('SIGTERM');
  assert.deepEqual([await second.ended, second.lines], [0, [first.lines[0], '17 is paid']]);
});

test('12-xstate: settings reach both processes, and the standby leads after a clean stop', async () => {
  const a = startProgram(cluster, '12-xstate', 'a');
  await a.prints(/leading/);
  const b = startProgram(cluster, '12-xstate', 'b');
  await keysUnder(client, 'examples/reporter/lock/', 2);
  await client.json().put('examples/reporter/settings', { greeting: 'Hi', everyMs: 200 });
  await Promise.all([a.prints(/Hi$/), b.prints(/Hi$/)]);
  a.child.kill('SIGTERM');
  await b.prints(/leading/);
  b.child.kill('SIGTERM');
  assert.deepEqual(await Promise.all([a.ended, b.ended]), [0, 0]);
  assert.deepEqual(b.lines, [
    'b: standby, with the greeting Hello',
    'b: standby, with the greeting Hi',
    'b: leading, with the greeting Hi',
  ]);
  assert.equal((await client.text.list('examples/reporter/lock/')).count, 0);
});

test('14-cron: it waits for 03:00 in Berlin, and makes up for missed runs once', async () => {
  await client.text.put('examples/cron/last', '2024-03-30T02:00:00.000Z');
  const a = startProgram(cluster, '14-cron', 'a');
  await a.prints(/ waits until /, 1);
  const b = startProgram(cluster, '14-cron', 'b');
  await keysUnder(client, 'examples/cron/lock/', 2);
  a.child.kill('SIGKILL');
  await b.prints(/ waits until /);
  b.child.kill('SIGTERM');
  assert.equal(await b.ended, 0);
  // Summer time began that night.
  assert.equal(a.lines[1], 'a runs the job of 2024-03-31T01:00:00.000Z');
  const next = a.lines[2]?.split(' ').at(-1) ?? '';
  assert.equal(new Date(next).toLocaleTimeString('de', { timeZone: 'Europe/Berlin' }), '03:00:00');
  assert.deepEqual(b.lines, [`b waits until ${next}`, 'b stops']);
});

test('every example is run here, or in partitions.test.ts', () => {
  const folder = fileURLToPath(new URL('../../../examples/', import.meta.url));
  const programs = readdirSync(folder).filter((file) => /^\d\d-.*\.ts$/.test(file));
  assert.equal(programs.length, 15);
  const others = ['04-election', '05-discovery', '06-configuration', '08-tasks', '09-progress', '10-schedule'];
  const known = [...Object.keys(printed), ...others, '12-xstate', '13-partitions', '14-cron', '15-orders'];
  assert.deepEqual(programs.map((file) => file.replace(/\.ts$/, '')).sort(), known.sort());
});
