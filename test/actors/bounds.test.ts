/** The actors' limits, and their behaviour beyond them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import type { InboundHandlers } from '../../actors/inbound.js';
import { spaceInLog } from '../../actors/peers/peers.js';
import type { NodePorts, NodeSettings } from '../../actors/ports.js';
import { requestsActor } from '../../actors/requests/requests.js';
import { fromText } from '../../machines/common/base/bytes.js';
import { encodeCommand } from '../../machines/common/formats/codec.js';
import type { RangeRequest } from '../../machines/common/api/store-types.js';
import { limits } from '../../machines/common/limits.js';
import { defaultPut } from '../../machines/common/api/default-requests.js';
import {
  type ClusterId,
  index,
  type LogPosition,
  type Member,
  memberId,
  type Term,
} from '../../machines/common/raft-types.js';
import { ANONYMOUS } from '../../machines/common/api/principal.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import type { Self } from '../../transport/ports/peers.js';
import { stillVitals } from '../../deploy/testing/simulated/still-vitals.js';
import { rangeRequest } from '../store/kv-steps.js';

const nothing = (): undefined => undefined;
const cluster = 1n as ClusterId;
const member: Member = { id: memberId(1n), name: 'n1' };

/** The requests actor alone. */
function startRequests(ports: NodePorts, more: Partial<NodeSettings> = {}) {
  const self = { member, cluster_name: 'c', epoch: 1 } as unknown as Self;
  const settings = { request_bytes_max: 1_000, txn_ops_max: 1, ...more } as NodeSettings;
  const inbound: InboundHandlers = {
    peers: null,
    clientApi: null,
    watching: null,
    inspecting: null,
    isInspected: null,
    drill: null,
    drills: false,
    watches: null,
    stats: null,
    isLearner: false,
    steppedDown: null,
    refused: { note: nothing, tick: nothing },
    failed: { note: () => undefined, tick: () => undefined },
    misdirected: { note: nothing, tick: nothing },
    leaderKnown: nothing,
  };
  const input = { ports, settings, self, inbound, cluster, applied: index(0), committed: index(0) };
  const actor = createActor(requestsActor, { input: { ...input, awaited: { has: () => true } } });
  actor.start();
  return actor;
}

test('reads that are with the store count as waiting: beyond the bound, another is refused', async () => {
  let answerAll = nothing;
  const stuck = new Promise(
    (resolve) => (answerAll = () => void resolve({ revision: 1, kvs: [], more: false, count: 0 })),
  );
  const ports = {
    clock: { now_ms: () => 0, soon: nothing },
    kv: { rangeCached: () => null, range: () => stuck, status: { revision: 1, db_size_in_use: 0 } },
    clientApi: {},
    vitals: stillVitals,
  } as unknown as NodePorts;
  const actor = startRequests(ports);

  const answers: Answer[] = [];
  const request = { op: 'kv.range' as const, body: { ...rangeRequest('a'), serializable: true } as RangeRequest };
  const submit: PendingRequest = {
    request,
    principal: ANONYMOUS,
    id: null,
    timeout_ms: 1_000,
    term: null,
    answer: (given) => void answers.push(given),
  };
  const most = Array<PendingRequest>(limits.requests_waiting_max).fill(submit);
  actor.send({ type: 'received', requests: most });
  assert.equal(answers.length, 0);
  actor.send({ type: 'received', requests: [submit] });
  const messages = () => answers.map((answer) => (answer.ok ? 'ok' : answer.error.message));
  assert.deepEqual(messages(), ['etcdserver: too many requests']);
  answerAll();
  await new Promise(setImmediate);
  assert.equal(answers.length, most.length + 1);
  actor.send({ type: 'received', requests: [submit] });
  await new Promise(setImmediate);
  assert.equal(messages().at(-1), 'ok', 'there is capacity again');
  actor.stop();
});

test('a put that just fits is not too large because there is no space for it', () => {
  const request = { op: 'kv.put' as const, body: { ...defaultPut(fromText('a')), value: new Uint8Array(500) } };
  const id = { client: new Uint8Array(16), number: 1, since: index(0) };
  const request_bytes_max = encodeCommand({
    request: id,
    refused: null,
    operation: { type: 'put', put: request.body },
  }).length;
  const ports = {
    clock: { now_ms: () => 0, soon: nothing },
    kv: { status: { revision: 1, db_size_in_use: 0 }, unflushed_bytes: 0 },
    log: { last: 0 },
    clientApi: { lead: nothing },
    vitals: stillVitals,
  } as unknown as NodePorts;
  const actor = startRequests(ports, { request_bytes_max, quota_bytes: 1 });
  const term = 1 as Term;
  actor.send({ type: 'startServing', term });
  const answers: Answer[] = [];
  const submit: PendingRequest = {
    request,
    principal: ANONYMOUS,
    id,
    timeout_ms: 1_000,
    term,
    answer: (given) => void answers.push(given),
  };
  actor.send({ type: 'received', requests: [submit] });
  assert.deepEqual(answers, [], 'its refusal goes through the log');
  actor.stop();
});

test('a log that its state does not keep up with takes no more entries, says so once, and goes on when it can', () => {
  const warned: string[] = [];
  const log = { bytes: limits.log_bytes_max };
  const logger = { warn: (what: string) => void warned.push(what) };
  const hasCapacity = spaceInLog({ log, logger } as unknown as NodePorts);
  const previous: LogPosition = { index: index(1), term: 1 as Term };
  const append = (count: number): boolean => {
    const entry = (n: number) => ({ index: index(2 + n), term: 1 as Term, kind: 'empty' }) as const;
    const entries = Array.from({ length: count }, (_, n) => entry(n));
    const from = memberId(2n);
    return hasCapacity({
      type: 'appendEntries',
      from,
      term: 1 as Term,
      prevLog: previous,
      entries,
      leaderCommit: index(1),
    });
  };
  assert.ok(append(1), 'at the bound it still takes them');
  log.bytes = limits.log_bytes_max + 1;
  assert.ok(!append(1));
  assert.ok(!append(1));
  assert.equal(warned.length, 1);
  assert.ok(append(0), 'one without entries is accepted');
  log.bytes = 0;
  assert.ok(append(1));
});
