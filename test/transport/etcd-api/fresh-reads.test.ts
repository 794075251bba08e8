/** Serializable reads of one connection, at members that lag behind and answer in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { sleep } from '../../../common/base/clock.js';
import type { Answered, ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import { newConnection } from '../../../transport/etcd-api/connections.js';
import { createServiceContext } from '../../../transport/etcd-api/service-context.js';
import { readFresh } from '../../../transport/etcd-api/services/fresh-reads.js';
import { manualClock } from '../../client/manual-clock.js';
import { okAnswer } from '../../client/scripted-link.js';
import { rangeRequest, txnRequest } from '../../store/kv-steps.js';
import { makeRandom } from '../../store/random-operations.js';

test('[safety] a read is never older than an answer that its connection had before', async () => {
  const random = makeRandom(1);
  const clock = manualClock();
  let committed = 5;
  const request: ClusterPort['request'] = async (given) => {
    const [first] = given.op === 'kv.txn' ? given.body.success : [{ range: given.body }];
    const mayLag = first !== undefined && 'range' in first && 'serializable' in first.range && first.range.serializable;
    const raft_index = ++committed - (mayLag ? random(6) : 0);
    const answered = okAnswer(given) as Answered;
    await sleep(clock, random(30));
    return { ...answered, header: { ...answered.header, raft_index } };
  };
  const cluster = { request } as ClusterPort;
  const context = createServiceContext({ cluster, clock, member: null, version: '', message_bytes_max: 0 });
  const { signal } = new AbortController();
  const caller = {
    principal: ANONYMOUS,
    remaining_ms: Infinity,
    requireLeader: false,
    connection: newConnection(),
    signal,
  };

  let seen = 0;
  const older: number[] = [];
  const read = async (): Promise<void> => {
    const least = seen;
    const range = rangeRequest('k', { serializable: random(3) > 0 });
    const given =
      random(2) === 0
        ? ({ op: 'kv.range', body: range } as const)
        : ({ op: 'kv.txn', body: txnRequest([], [{ range }]) } as const);
    const { raft_index } = (await readFresh(context, given, caller)).header;
    if (raft_index < least) older.push(raft_index);
    seen = Math.max(seen, raft_index);
  };
  for (let count = 0; count < 300; count++) {
    void read();
    await clock.pass(random(20));
  }
  assert.deepEqual([older, seen > 300], [[], true]);
});
