/** `move-leader`: its request, its output in each format, and its errors for bad arguments. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { header, runCtl } from './fake-cluster.js';

/** What is asked of the cluster stands in `asked`. */
const moving = () => {
  const requests: bigint[] = [];
  return { asked: requests, cluster: { moveLeader: async (member: bigint) => (requests.push(member), { header }) } };
};

test('it prints the old and the new leader, with ids as they are in the member list', async () => {
  const { asked: requests, cluster } = moving();
  const { stdout, stderr, code } = await runCtl(['move-leader', '0FEDCBA987654321'], { cluster });
  assert.equal(stdout, 'Leadership transferred from 8e9e05c52164694d to fedcba987654321\n');
  assert.deepEqual([stderr, code, requests], ['', 0, [0xfedcba987654321n]]);
});

test('it takes a name, also one of hex digits, but an ID wins and needs no member list', async () => {
  const named = { n1: 0xan, a: 0xbn, db1: 0xcn };
  const members = Object.entries(named).map(([name, id]) => ({
    id,
    name,
    peerUrls: [],
    clientUrls: [],
    isLearner: false,
  }));
  const moveLeader = async (id: bigint) =>
    Object.values(named).includes(id) ? { header } : Promise.reject(errorOf('BadLeaderTransferee'));
  const targetOf = async (word: string, memberList = async () => ({ header, members })) =>
    (await runCtl(['move-leader', word], { cluster: { moveLeader, memberList } })).stdout.split(' ').at(-1);
  assert.equal(await targetOf('n1'), 'a\n');
  assert.equal(await targetOf('db1'), 'c\n');
  assert.equal(await targetOf('a', () => assert.fail('asked for the members')), 'a\n');
});

test('as JSON and protobuf it prints the empty message of etcd; the other formats have no form for it', async () => {
  const { cluster } = moving();
  const printed = async (format: string) => {
    const { stdout, stderr, code } = await runCtl(['move-leader', '1', '-w', format], { cluster });
    return [stdout, stderr, code];
  };
  assert.deepEqual(await printed('json'), ['{}\n', '', 0]);
  assert.deepEqual(await printed('protobuf'), ['', '', 0]);
  for (const format of ['fields', 'table']) {
    assert.deepEqual(await printed(format), ['', `Error: ${format} not supported as output format\n`, 4]);
  }
});

test('words that name no member are refused', async () => {
  const cases: readonly (readonly [readonly string[], string])[] = [
    [[], 'move-leader command needs 1 argument'],
    [['1', '2'], 'move-leader command needs 1 argument'],
    [['n9'], 'strconv.ParseUint: parsing "n9": invalid syntax'],
    [['--', '-1'], 'strconv.ParseUint: parsing "-1": invalid syntax'],
    [['fffffffffffffffff'], 'strconv.ParseUint: parsing "fffffffffffffffff": value out of range'],
  ];
  for (const [words, message] of cases) {
    const { stdout, stderr, code } = await runCtl(['move-leader', ...words]);
    assert.ok(stderr.startsWith(`Error: ${message}; it takes a name or an ID`), stderr);
    assert.deepEqual([stdout, code], ['', 128]);
  }
});

test('what the cluster refuses ends with 1', async () => {
  const cluster = { moveLeader: () => Promise.reject(errorOf('BadLeaderTransferee')) };
  const { stderr, code } = await runCtl(['move-leader', '1'], { cluster });
  assert.deepEqual([stderr, code], ['Error: etcdserver: bad leader transferee\n', 1]);
});
