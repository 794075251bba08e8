/** What reads wait for, on a real store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failed } from '../../../actors/shared/actor.js';
import type { RequestsMessage } from '../../../actors/shared/messages/requests.js';
import type { RangeRequest } from '../../../common/api/store-types.js';
import { index } from '../../../common/raft-types.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { DamagedStateError } from '../../../store/errors.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { bytesOf, Driver, eagerClock, put, rangeRequest } from '../../store/kv-steps.js';
import { call } from '../../../client/operation-call.js';
import { MvccStore } from '../../../store/mvcc.js';
import { start } from './limits/limited-cluster.js';
import { testParts, testPorts } from '../test-ports.js';

async function openMember() {
  const counts = { flushes: 0, reports: 0 };
  const failures = { logged: [] as string[], fatal: [] as unknown[] };
  const error = (_: string, fields?: Record<string, unknown>) => void failures.logged.push(String(fields?.['error']));
  const ports = testPorts({ clock: eagerClock, logger: { error } });
  const { kv } = ports;
  await kv.open('store/0');
  const driver = new Driver(kv);
  const receive = (address: string, message: RequestsMessage | Failed): void => {
    if (message.type === 'failed') failures.fatal.push(message.error);
    else if (address === 'state') counts.flushes++;
    else counts.reports++;
  };
  const { reads } = testParts(ports, {
    get: (address) => ({ send: (message) => receive(address, message as RequestsMessage) }),
  });
  return {
    counts,
    kv,
    reads,
    failures,
    /** A serializable read by a client that has seen `after_index`. Resolves to its revision and index. */
    read: (body: RangeRequest, after_index: number) =>
      new Promise<Answer>((answer) => {
        const request = { op: 'kv.range', body } as const;
        reads.addLocal({ request, principal: ANONYMOUS, id: null, timeout_ms: 1, term: null, after_index, answer }, 0);
      }).then((answer) => answer.ok && [answer.header.revision, answer.header.raft_index]),
    put: async (key: string) => {
      await driver.apply(put(key, 'v'));
      reads.advanceTo(index(driver.index));
    },
    driver,
  };
}

const all = rangeRequest('a', { range_end: bytesOf('z') });

test('[safety] a read waits for its entry, but not for a flush', async () => {
  for (const body of [rangeRequest('a'), all, { ...all, count_only: true }, rangeRequest('a', { revision: 2 })]) {
    const member = await openMember();
    const read = member.read(body, 2);
    await member.put('a');
    await member.put('a');
    assert.deepEqual([await read, member.counts.flushes], [[3, 2], 0]);
  }
});

test('[safety] a serializable read shows all that is applied, with the matching index in its header', async () => {
  const member = await openMember();
  await member.put('a');
  await member.kv.flush();
  // The store has applied this entry, but the requests actor has not been told yet.
  await member.driver.apply(put('b'));
  const read = member.read(all, 0);
  await member.put('c');
  assert.deepEqual(await read, [3, 2]);
});

test('[safety] a hash requests a flush, and covers all that was applied', async () => {
  const { kv, reads, counts, put: write } = await openMember();
  await write('a');
  const request = { op: 'maintenance.hashkv', body: { revision: 0 } } as const;
  const hashing = new Promise<Answer>((answer) => {
    const pending = { request, principal: ANONYMOUS, id: null, timeout_ms: 1, term: null, answer };
    reads.addLocal(pending, 0);
  });
  assert.equal(counts.flushes, 1);
  await kv.flush();
  const answer = await hashing;
  assert.equal(answer.ok && answer.header.revision, 2);
});

test('a local read is reported to the peers actor only if it has to wait for entries', async () => {
  const member = await openMember();
  await member.read(all, 0);
  assert.equal(member.counts.reports, 0);
  for (const seen of [1, 2]) void member.read(all, seen);
  assert.equal(member.counts.reports, 2);
});

test('an exception in a read or in its answer fails that read, and only a damaged store ends the node', async () => {
  const { kv, reads, failures } = await openMember();
  const errorOf = (throwsAtAnswer: boolean): Promise<string> =>
    new Promise((resolve) => {
      const answer = (given: Answer): void => {
        if (given.ok && throwsAtAnswer) throw new RangeError('Invalid string length');
        resolve(given.ok ? 'none' : `${given.error.code}: ${given.error.message}`);
      };
      const request = { op: 'kv.range', body: { ...all, keys_only: true } } as const;
      reads.addLocal({ request, principal: ANONYMOUS, id: null, timeout_ms: 1, term: null, answer }, 0);
    });
  assert.equal(await errorOf(true), 'Internal: quorate: the request failed: RangeError: Invalid string length');
  Object.assign(kv, { range: () => Promise.reject(new TypeError('a bug')) });
  assert.match(await errorOf(false), /^Internal: .* TypeError: a bug$/);
  assert.deepEqual(failures, { logged: ['RangeError: Invalid string length'], fatal: [] });

  const damage = new DamagedStateError('a row is missing');
  Object.assign(kv, {
    range: () => {
      throw damage;
    },
  });
  void errorOf(false);
  assert.deepEqual(failures.fatal, [damage]);
});

test('reads, new watchers and a contended lock work while no member can flush', async (t) => {
  const { client, cluster, run } = await start(t, {}, { members: 3 });
  const { mock } = t.mock.method(MvccStore.prototype, 'flush', () => new Promise(() => undefined));
  const prefix = true;
  const { header } = await run(client.kv.put('a/1', 'old'));
  await run(client.kv.put('a/1', 'new'));
  assert.equal((await run(client.kv.get('a/', { prefix }))).kvs[0]?.version, 2);
  assert.equal((await run(client.kv.get('a/', { prefix, countOnly: true }))).count, 1);
  assert.equal((await run(client.kv.get('a/1', { revision: header.revision }))).kvs[0]?.version, 1);
  assert.equal((await run(client.kv.history('a/1'))).events.length, 2);
  const watcher = client.watch('a/', { prefix, startRevision: header.revision });
  await run(new Promise((resolve) => watcher.on('put', resolve)));

  const lock = async () => {
    const body = { name: bytesOf('job'), lease: (await client.lease.grant(60_000)).id, ttl_ms: 0 };
    return call(client.connection, 'lock.lock', body, {});
  };
  const first = await run(lock());
  const second = lock();
  await cluster.advance(500);
  assert.equal((await run(client.kv.get('job/', { prefix }))).count, 2);
  await run(call(client.connection, 'lock.unlock', { key: first.key }, {}));
  assert.ok((await run(second)).rev > first.rev);
  assert.ok(mock.callCount() > 0, 'a flush has begun, and hangs');
});
