/**
 * Streams that renew leases, observe elections and read ranges, with late answers and clients that stop reading or
 * leave. A client that stays gets all of its responses, and closed streams cost the cluster nothing more.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { sleep } from '../../../common/base/clock.js';
import { makeTurns } from '../../../common/base/time-slices.js';
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import { startMemoryCluster } from '../../../test-kit/testing/memory-cluster.js';
import type { ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import { guardLeader } from '../../../transport/etcd-api/require-leader.js';
import { createServiceContext } from '../../../transport/etcd-api/service-context.js';
import type { Service } from '../../../transport/etcd-api/service-types.js';
import { electionService } from '../../../transport/etcd-api/services/election.js';
import { kvService } from '../../../transport/etcd-api/services/kv.js';
import { leaseService } from '../../../transport/etcd-api/services/lease.js';
import { HeldMessages } from '../../../transport/held-messages.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { bySize } from '../../size.js';
import { putRequest, txnRequest } from '../../store/kv-steps.js';
import { makeRandom, oneOf, type Random } from '../../store/random-operations.js';
import { SlowStream, type StreamTypes, trackingWatchers } from './slow-stream.js';

const KEYS = Array.from({ length: 120 }, (_, n) => `k/${1_000 + n}`);
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const base64 = (given: string): string => Buffer.from(given).toString('base64');

async function openServer(t: TestContext, random: Random) {
  const members = await startMemoryCluster({ members: 1, seed: 1 });
  t.after(() => members.close());
  const { link, clock } = members.connect('gateway');
  const client = await openClusterClient(link, 'quorate', null, clock);
  const watchers = new Set<object>();
  const state = { requests: 0, leader: '' };
  const request: ClusterPort['request'] = async (...call) => {
    state.requests++;
    const answered = await client.request(...call);
    await sleep(clock, oneOf(random, [0, 5, 50]));
    return answered;
  };
  const cluster = trackingWatchers({ ...client, request }, watchers);
  const context = createServiceContext({ cluster, clock, member: null, version: '3.6.0', message_bytes_max: 1 << 20 });
  const guard = guardLeader(context, clock, Promise.resolve());
  const services = [
    leaseService(context),
    electionService(context),
    kvService(context, makeTurns(clock), new HeldMessages()),
  ];
  const methods: Service['streams'] = Object.fromEntries(
    services.flatMap((each) => Object.entries(guard(each).streams)),
  );

  const write = async (given: Request): Promise<void> => {
    let isWritten = false;
    void client.request(given, { principal: ANONYMOUS, timeout_ms: 5_000 }).then(() => (isWritten = true));
    assert.ok(await members.until(() => isWritten, 5_000));
  };
  const open = <Response>(name: string, types: StreamTypes, receive: (response: Response) => void) =>
    new SlowStream(methods[name] ?? assert.fail(name), types, receive, random(2) === 0);
  return { members, watchers, state, write, open };
}

type Server = Awaited<ReturnType<typeof openServer>>;

interface Use {
  readonly stream: SlowStream<never>;
  act?(): void;
  /** What the client has received, and what it must have once it reads. */
  outcome(): readonly [actual: unknown, expected: unknown];
}

function renewing({ open }: Server, random: Random): Use {
  const types = { request: 'etcdserverpb.LeaseKeepAliveRequest', response: 'etcdserverpb.LeaseKeepAliveResponse' };
  const sent: number[] = [];
  const answered: number[] = [];
  let isFinished = false;
  const stream = open<{ readonly ID: number }>('LeaseKeepAlive', types, ({ ID }) => answered.push(ID));
  const act = (): void => {
    if (isFinished) return;
    for (let count = random(3); count > 0; count--) stream.send({ ID: sent.push(sent.length + 1) });
    isFinished = random(20) === 0;
    if (isFinished) stream.finish();
  };
  return {
    stream,
    act,
    outcome: () => [
      [answered, stream.status],
      [sent, isFinished ? 'OK' : undefined],
    ],
  };
}

function observing({ open, state }: Server): Use {
  const types = { request: 'v3electionpb.LeaderRequest', response: 'v3electionpb.LeaderResponse' };
  let shown = '';
  const stream = open<{ readonly kv: { readonly value: Uint8Array } }>('Observe', types, ({ kv }) => {
    shown = text(kv.value);
  });
  stream.send({ name: base64('election') });
  return {
    stream,
    outcome: () => [
      [shown, stream.status],
      [state.leader, undefined],
    ],
  };
}

function reading({ open }: Server): Use {
  const types = { request: 'etcdserverpb.RangeRequest', response: 'etcdserverpb.RangeStreamResponse' };
  type Page = { readonly range_response: { readonly kvs: readonly { readonly key: Uint8Array }[] } };
  const keys: string[] = [];
  const stream = open<Page>('RangeStream', types, (page) =>
    keys.push(...page.range_response.kvs.map(({ key }) => text(key))),
  );
  stream.send({ key: base64('k/'), range_end: base64('k0') });
  return {
    stream,
    outcome: () => [
      [keys, stream.status],
      [KEYS, 'OK'],
    ],
  };
}

for (let seed = 1; seed <= bySize(2, 10); seed++) {
  test(`a client that stays gets all of its responses, and a closed stream costs nothing, seed ${seed}`, async (t) => {
    const random = makeRandom(seed);
    const server = await openServer(t, random);
    const { members, state, write } = server;
    await write({
      op: 'kv.txn',
      body: txnRequest(
        [],
        KEYS.map((key) => ({ put: putRequest(key) })),
      ),
    });

    for (let round = 0; round < 5; round++) {
      const uses = [renewing, observing, reading].flatMap((use) => [use(server, random), use(server, random)]);
      const left = new Set<Use>();
      for (let count = 0; count < 40; count++) {
        const use = oneOf(random, uses);
        const action = random(20);
        if (action < 7) for (const each of uses) each.act?.();
        else if (action < 12) use.stream.isReading = false;
        else if (action < 14) use.stream.readAgain();
        else if (action < 15 && left.add(use)) use.stream.close();
        else {
          state.leader = `${round} ${count}`;
          await write({ op: 'kv.put', body: putRequest('election/1', state.leader) });
        }
        await members.advance(oneOf(random, [0, 0, 10]));
      }
      await members.advance(200);
      for (const use of uses) use.act?.();
      for (const { stream } of uses) stream.readAgain();
      await members.advance(1_000);
      for (const use of uses) if (!left.has(use)) assert.deepEqual(...use.outcome());
      for (const { stream } of uses) stream.close();
    }

    await members.advance(2_000);
    const { requests } = state;
    await members.advance(3_000);
    assert.deepEqual([server.watchers.size, state.requests], [0, requests]);
  });
}
