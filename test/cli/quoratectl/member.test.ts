/** The member commands, and the endpoint commands while members come and go. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Member, MemberProgress } from '../../../client/types.js';
import { errorOf } from '../../../common/api/errors.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { type Answers, header, runCtl, status } from './fake-cluster.js';
import { scriptedTerminal } from './scripted-terminal.js';

const voter = (id: bigint, name: string): Member => ({
  id,
  name,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
  state: 'voter',
});
const announced = (id: bigint, announcedName: string): Member => ({
  ...voter(id, ''),
  state: 'unstarted',
  announcedName,
});
const catchingUp = (state: 'learner' | 'joining', phase: MemberProgress['phase'], matchIndex: number): Member => ({
  ...voter(0xa4n, 'n4'),
  isLearner: true,
  state,
  progress: { phase, matchIndex, commitIndex: 200 },
});
const [n1, n2] = [voter(0xa1n, 'n1'), voter(0xa2n, 'n2')];
const successor = { ...announced(0xb2n, 'n2'), replaces: n2.id };

/** Records the changes that are requested. `member` is what add and replace answer with. */
function clusterOf(members: readonly Member[], member = announced(0xa4n, 'n4')) {
  const calls: unknown[][] = [];
  const record =
    (method: string) =>
    async (...values: unknown[]) => (calls.push([method, ...values]), { header, members });
  const cluster: Partial<Answers> = {
    memberList: async () => ({ header, members }),
    memberAdd: async (added) => ({ ...(await record('add')(added)), member }),
    memberReplace: async (id) => ({ ...(await record('replace')(id)), member }),
    memberRemove: record('remove'),
    memberPromote: record('promote'),
    memberUpdate: record('update'),
  };
  return { calls, cluster, run: (line: string) => runCtl(line.split(' '), { cluster }) };
}

test('add prints the command that starts the node, without secrets', async () => {
  const { calls, run } = clusterOf([n1]);
  const lines = (await run('member add n4 --cluster-name orders')).stdout.split('\n');
  assert.equal(lines[0], 'Member               a4 added to cluster cdf818194e3a8c32');
  assert.equal(
    lines[3],
    'quorate serve --name n4 --cluster-name orders --servers nats://127.0.0.1:4222 --initial-cluster-state existing',
  );
  const { stdout } = await run(
    'member add n4 --learner --peer-urls http://a:1,http://b:2 --servers nats://me:hush@[::1]:1',
  );
  assert.match(stdout, /--servers '\S*\[::1\]:1' /);
  assert.doesNotMatch(stdout, /hush/);
  assert.deepEqual(calls, [
    ['add', { name: 'n4', peerUrls: [], isLearner: false }],
    ['add', { name: 'n4', peerUrls: ['http://a:1', 'http://b:2'], isLearner: true }],
  ]);
});

test('a member is given by its id, its name or its announced name, and an id wins', async () => {
  const { calls, run } = clusterOf([voter(7n, 'a1'), n1, voter(8n, 'db1'), announced(9n, 'n9')]);
  assert.match((await run('member remove a1')).stdout, /^Member +a1 removed from cluster cdf818194e3a8c32\n$/);
  assert.match((await run('member promote db1')).stdout, /^Member +8 promoted in cluster /);
  assert.match((await run('member update n9 --peer-urls http://a:1')).stdout, /^Member +9 updated in cluster /);
  const { stderr, code } = await run('member remove n7');
  assert.match(stderr, /^Error: etcdserver: member not found; "n7" .* a1, n1, db1, n9\n$/);
  assert.equal(code, 1);
  assert.deepEqual(calls, [
    ['remove', 0xa1n],
    ['promote', 8n],
    ['update', 9n, ['http://a:1']],
  ]);
});

test('during a replacement, replace can be repeated and remove needs an id', async () => {
  const { calls, run } = clusterOf([n1, n2, successor], successor);
  assert.match((await run('member replace n2')).stdout, /^Member +b2 will replace a2 in cluster [^]* --name n2 /);
  assert.match((await run('member remove n2')).stderr, /use an ID: a2 \(old\) or b2 \(new\)\n$/);
  assert.deepEqual(calls, [['replace', n2.id]]);
});

test("JSON and protobuf are etcd's responses", async () => {
  const { run, cluster } = clusterOf([n1]);
  const head = '{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"raft_term":2}';
  const list = '"members":[{"ID":161,"name":"n1"}]}\n';
  assert.equal((await run('member add n4 -w json')).stdout, `${head},"member":{"ID":164},${list}`);
  assert.equal((await run('member remove n1 -w json')).stdout, `${head},${list}`);
  const types = { add: 'Add', replace: 'Add', remove: 'Remove', promote: 'Promote', 'update --peer-urls=x': 'Update' };
  for (const [command, type] of Object.entries(types)) {
    const terminal = scriptedTerminal();
    await runCtl(`member ${command} n1 -w protobuf`.split(' '), { terminal, cluster });
    const message = messageType(`etcdserverpb.Member${type}Response`).decode(terminal.stdout());
    assert.match(JSON.stringify(message), /"members":\[\{"ID":"161","name":"n1"/);
  }
});

test('a wrong command line changes nothing', async () => {
  const { calls, run } = clusterOf([n1, n2]);
  for (const [line, text, expected] of [
    ['add', 'member name not provided', 128],
    ['add n4 http://n4:2380', 'too many arguments', 128],
    ['remove n1 n2', 'member ID is not provided', 128],
    ['replace', 'member ID is not provided', 128],
    ['update n1', 'member peer urls not provided', 128],
    ['remove n1 -w table', 'table not supported as output format', 4],
    ['add n4 -w fields', 'fields not supported as output format', 4],
  ] as const) {
    const { stderr, code } = await run(`member ${line}`);
    assert.ok(stderr.startsWith(`Error: ${text}`), stderr);
    assert.equal(code, expected);
  }
  assert.deepEqual(calls, []);
});

test('the table shows progress only while a member joins, and the simple format never', async () => {
  const table = async (member: Member) => (await clusterOf([n1, member]).run('member list -w table')).stdout;
  assert.doesNotMatch(await table(n2), /PROGRESS/);
  assert.doesNotMatch(await table(catchingUp('learner', 'log', 199)), /PROGRESS/);
  assert.match(await table(catchingUp('learner', 'log', 50)), /PROGRESS[^]* 50 of 200 log entries /);
  assert.match(await table(catchingUp('joining', 'log', 201)), / 200 of 200 log entries /);
  assert.match(await table(catchingUp('joining', 'snapshot', 0)), /fetching a snapshot/);
  assert.match(await table(catchingUp('joining', 'silent', 0)), /not answering/);
  assert.match(await table(successor), /waiting for n2 to start,[^]* replaces a2/);
  assert.equal((await clusterOf([successor]).run('member list')).stdout, 'b2, unstarted, , , , false\n');
});

test('endpoint commands skip unstarted members, and request only the status of joining ones', async () => {
  const { run } = clusterOf([n1, successor, catchingUp('joining', 'log', 1)]);
  assert.deepEqual((await run('endpoint status')).stdout.match(/^\w*,/gm), ['n1,', 'n4,']);
  assert.deepEqual(await run('endpoint hashkv'), {
    stdout: 'n1, 2064120424, 13\n',
    stderr: 'Skipping member a4 (n4): it is still joining\n',
    code: 0,
  });
});

test('a learner is healthy if it has a leader and answers a serializable read', async () => {
  const get: Answers['get'] = async (_key, options) => {
    if (options?.serializable !== true) throw errorOf('NotSupportedForLearner');
    return { header, kvs: [], more: false, count: 0 };
  };
  const health = (errors: readonly string[]) =>
    runCtl(['endpoint', 'health', '--members=n4'], {
      cluster: { get, status: async () => ({ ...status, isLearner: true, errors }) },
    });
  assert.match((await health([])).stdout, /^n4 is healthy: learner with a leader: took/);
  assert.equal((await health(['etcdserver: no leader'])).code, 1);
});

test('completion offers the words that the command accepts', async () => {
  const { run } = clusterOf([n1, n2, successor, catchingUp('learner', 'log', 1)]);
  const offered = async (line: string) => (await run(`__complete zsh quoratectl ${line}`)).stdout.match(/^.*(?=\t)/gm);
  assert.deepEqual(await offered('member remove '), ['n1', 'a2', 'b2', 'n4']);
  assert.deepEqual(await offered('member replace a'), ['a1', 'a2', 'a4']);
  assert.deepEqual(await offered('member promote '), ['n4']);
  assert.deepEqual(await offered('move-leader n'), ['n1']);
  assert.deepEqual(await offered('endpoint status --members '), ['n1', 'n2', 'n4']);
});
