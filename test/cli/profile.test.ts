/** `quoratectl profile` against real members. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { test } from 'node:test';
import { leaderOf } from '../process/support/cluster.js';
import { withCluster } from '../process/support/with-cluster.js';
import { temporaryDirectory } from '../support/directories.js';
import { flagsFor, outputOf, Program, quoratectl, quoratectlPath } from '../support/programs.js';
import { until } from '../support/until.js';

const cluster = await withCluster({ nodes: 1 });
const client = await cluster.connect();
const profile = (cwd: string, ...words: string[]) => quoratectl([...flagsFor(cluster), 'profile', ...words], { cwd });

async function startLongProfile(cwd: string): Promise<Program> {
  const words = [quoratectlPath, ...flagsFor(cluster), 'profile', 'n1', '--duration=5m'];
  const program = new Program(process.execPath, words, { cwd });
  await program.printed(/Profiling n1/);
  return program;
}

test("the file shows the member's own code at work, and no debugger is opened", async () => {
  const cwd = temporaryDirectory();
  let isDone = false;
  const saving = outputOf(profile(cwd, 'n1', '--duration=500ms')).finally(() => (isDone = true));
  while (!isDone) await client.kv.put('k', 'v');
  assert.equal(await saving, 'Profile saved at n1.cpuprofile\n');
  const { nodes } = JSON.parse(readFileSync(join(cwd, 'n1.cpuprofile'), 'utf8')) as Profiler.Profile;
  assert.ok(nodes.some(({ callFrame }) => callFrame.url.includes('/dist/')));
  assert.doesNotMatch(cluster.output('n1'), /debugger/i);
});

test('a second profile is refused, until the first has lost its caller', async () => {
  const cwd = temporaryDirectory();
  const first = await startLongProfile(cwd);
  assert.match((await profile(cwd, 'n1', 'second')).stderr, /n1 is already being profiled/);
  assert.match((await first.stop('SIGINT')).stderr, /interrupted; n1.cpuprofile was not written/);
  assert.deepEqual(readdirSync(cwd), []);
  const succeeds = async () => (await profile(cwd, 'n1', '--duration=1ms')).code === 0;
  await until('the member takes another profile', succeeds, { every_ms: 2_000 });
});

test('a member stops cleanly during a profile, and the command fails', async () => {
  const cwd = temporaryDirectory();
  const program = await startLongProfile(cwd);
  await cluster.kill('n1', 'SIGTERM');
  assert.equal((await cluster.ended('n1')).code, 0);
  await cluster.start('n1');
  assert.equal((await program.ended).code, 1);
  assert.deepEqual(readdirSync(cwd), []);
});

test('a voter whose heap is large enough for an election needs --force', async (t) => {
  const cwd = temporaryDirectory();
  const hugeHeap = 'const m=process.memoryUsage;process.memoryUsage=Object.assign(()=>({...m(),heapUsed:2**33}),m)';
  const large = await withCluster(
    { steadyLeader: true, runtimeFlags: [`--import=data:text/javascript,${hugeHeap}`] },
    t,
  );
  const leader = await leaderOf(await large.connect(), large.names);
  const take = (...words: string[]) => quoratectl([...flagsFor(large), 'profile', '--duration=1ms', ...words], { cwd });
  assert.match((await take(leader)).stderr, /may pause it for 25 s, and the election timeout is 10 s/);
  await outputOf(take(leader, '--force'));
  assert.match((await take(leader === 'n1' ? 'n2' : 'n1')).stderr, /use --force if the other voters have a quorum/);
});
