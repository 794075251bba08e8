/** A node's etcd API sends reads to that node; other requests, and reads that it cannot serve, go to the cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../client/etcd-api/cluster-client.js';
import { realClock } from '../../deploy/clock.js';
import { type LocalNode, withLocalReads } from '../../deploy/etcd-api/local-reads.js';
import { errorOf, type ErrorName } from '../../machines/common/api/errors.js';
import { memberId } from '../../machines/common/raft-types.js';
import type { Answer, PendingRequest, Request } from '../../transport/ports/client-api.js';
import { defaultRange } from '../../machines/common/api/default-requests.js';
import { bytesOf } from '../store/kv-steps.js';

const range: Request = { op: 'kv.range', body: defaultRange(bytesOf('a')) };
const compaction: Request = { op: 'kv.compact', body: { revision: 1, physical: false } };
const how = { timeout_ms: 5_000 };
const responseFrom = (by: string): Extract<Answer, { readonly ok: true }> =>
  ({ ok: true, header: { raft_index: 7 }, by }) as never;

function apiOf(answer: Answer | null) {
  const messages: (readonly PendingRequest[])[] = [];
  let seen = 5;
  const cluster = {
    request: () => Promise.resolve(responseFrom('cluster')),
    seenIndex: () => seen,
    noteSeen: ({ raft_index }: { raft_index: number }) => (seen = raft_index),
  } as unknown as ClusterClient;
  const own: LocalNode = {
    request: (batch) => {
      messages.push(batch);
      for (const pending of batch) if (answer !== null) pending.answer(answer);
    },
  };
  return { messages, api: withLocalReads(cluster, () => (answer === null ? null : own), realClock) };
}
const failure = (name: ErrorName): Answer => ({ ok: false, error: errorOf(name) });

test('reads of one turn are one message to the node; writes go to the cluster', async () => {
  const { api, messages } = apiOf(responseFrom('node'));
  const answers = await Promise.all([api.request(range, how), api.request(compaction, how), api.request(range, how)]);
  assert.deepEqual(answers, [responseFrom('node'), responseFrom('cluster'), responseFrom('node')]);
  assert.deepEqual(
    messages.map((batch) => batch.length),
    [2],
  );
  await api.request(range, how);
  const after = messages.map(([pending]) => pending?.after_index);
  assert.deepEqual(after, [5, 7], 'no answer is older than one that this server has sent already');
});

test('a read goes to the cluster if the node has no leader, or does not run yet', async () => {
  for (const answer of [failure('NoLeader'), failure('NotSupportedForLearner'), failure('Timeout'), null]) {
    assert.deepEqual(await apiOf(answer).api.request(range, how), responseFrom('cluster'));
  }
});

test('an error in the request itself is not retried at the cluster', async () => {
  await assert.rejects(apiOf(failure('Compacted')).api.request(range, how), errorOf('Compacted'));
});

test('only the node itself decides whether it hands its leadership over', async () => {
  const move: Request = { op: 'maintenance.moveleader', body: { target: memberId(1n) } };
  assert.deepEqual(await apiOf(responseFrom('node')).api.request(move, how), responseFrom('node'));
  for (const name of ['NotLeader', 'NoLeader', 'LeaderChanged'] as const) {
    await assert.rejects(apiOf(failure(name)).api.request(move, how), errorOf(name));
  }
});
