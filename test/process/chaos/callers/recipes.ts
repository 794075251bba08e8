/** Callers of leases, of a lock and of a queue: at the center, at each replica, and over gRPC where it has them. */
import { type Client, QuorateError } from '../../../../client/index.js';
import { toText } from '../../../../common/base/bytes.js';
import { pause } from '../../../../server/system/clock.js';
import { COUNTER, LOCK, type Written } from '../../support/fencing-judge.js';
import type { Place } from '../deployment.js';
import { insist } from '../patience.js';
import { type Lease, now_ms, RECIPES } from '../record.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import { GrpcRecipes, type HeldLease } from './recipes-over-grpc.js';
import { keepWorking } from './repeat.js';

const TTL_MS = 3_000;
const LEASED = `${RECIPES}leased/`;

async function atEachPlace(round: Round, work: (client: Client, place: Place) => Promise<unknown>): Promise<void> {
  const { deployment } = round;
  const workAt = async (place: Place): Promise<void> => {
    const client = await deployment.connectAt(place);
    await work(client, place);
    await deployment.disconnect(client);
  };
  await Promise.all(deployment.places.map(workAt));
}

/** Work must succeed with each version of the client, but not at each place. */
const apiOf = ({ version }: Place): string => (version === 'released' ? 'NATS with the released client' : 'NATS');

async function grantOverNats(client: Client, ttl_ms: number): Promise<HeldLease> {
  const { id, ttlMs } = await client.lease.grant(ttl_ms);
  return {
    id,
    ttl_ms: ttlMs,
    attach: (key) => client.kv.put(key, '', { lease: id }),
    renew: async () => (await client.lease.keepAliveOnce(id)).ttlMs,
    revoke: () => client.lease.revoke(id),
  };
}

/** Each lease is renewed a few times, and then revoked or left to expire. */
export async function holdLeases(round: Round): Promise<void> {
  const { record, chance, deployment } = round;
  const holdOne = async (holder: string, grant: () => Promise<HeldLease>): Promise<void> => {
    const granted_ms = now_ms();
    const held = await grant();
    const lease: Lease = { key: `${LEASED}${holder}/${held.id}`, promised_ms: granted_ms + held.ttl_ms };
    record.leases.push(lease);
    await held.attach(lease.key);
    for (let renewals = chance.below(1, 4); renewals > 0; renewals--) {
      await pause(chance.below(0, TTL_MS / 2));
      const sent_ms = now_ms();
      const ttl_ms = await held.renew();
      if (ttl_ms === 0) return;
      lease.promised_ms = sent_ms + ttl_ms;
    }
    if (chance.happens(0.7)) return;
    lease.promised_ms = Math.min(lease.promised_ms, now_ms());
    await held.revoke();
  };
  const hold = (holder: string, api: string, grant: () => Promise<HeldLease>): Promise<void> =>
    keepWorking(round, `a lease over ${api}`, 100, () => holdOne(holder, grant));
  const grpc = new GrpcRecipes(round);
  await Promise.all([
    atEachPlace(round, (client, place) => hold(place.name, apiOf(place), () => grantOverNats(client, TTL_MS))),
    hold('gRPC', 'gRPC', () => grpc.grant(TTL_MS)),
  ]);
  grpc.close();
  await until('the leases that nobody renews have expired', async () => {
    const { count } = await insist(() => deployment.operator.kv.get(LEASED, { prefix: true, countOnly: true }));
    return count === 0;
  });
}

/** Each holder of the lock reads a counter, and raises it if its key of the lock still exists. */
export async function contendForLock(round: Round): Promise<void> {
  const { record, signal } = round;
  const holdOnce = async (client: Client, { name: who, library }: Place): Promise<void> => {
    const { createMutex, op, openSession } = library;
    await using session = await openSession(client, { ttlMs: TTL_MS });
    const { key, fencingToken, isOwner } = await createMutex(session, LOCK).acquire({ signal });
    const last = await client.json<Written>().get(COUNTER);
    const written: Written = { who, token: fencingToken, count: (last?.count ?? 0) + 1 };
    const raise = op.put(COUNTER, JSON.stringify(written));
    const { succeeded, header } = await client.kv.txn().if(isOwner()).then(raise).commit();
    if (succeeded) record.locks.writes.push({ ...written, key, revision: header.revision });
  };
  const contendAt = (client: Client, place: Place): Promise<void> => {
    const confined = client.namespace(record.locks.prefix);
    return keepWorking(round, `the lock over ${apiOf(place)}`, 150, () => holdOnce(confined, place));
  };
  const grpc = new GrpcRecipes(round);
  await Promise.all([
    atEachPlace(round, contendAt),
    keepWorking(round, 'the lock over gRPC', 150, () => grpc.holdLock()),
  ]);
  grpc.close();
}

export async function useQueue(round: Round): Promise<void> {
  const { record, signal } = round;
  const calls = record.queue;
  let items = 0;
  await atEachPlace(round, (client, place) => {
    const queue = place.library.createQueue(client, calls.prefix);
    const produce = async (): Promise<void> => {
      items++;
      const item = `${place.name}-${items}`;
      await queue.enqueue(item);
      calls.enqueued.push(item);
    };
    const consume = async (): Promise<void> => {
      try {
        calls.dequeued.push(toText(await queue.dequeue({ signal })) ?? '');
      } catch (error) {
        if (error instanceof QuorateError && error.maybe_applied) calls.doubtful++;
        throw error;
      }
    };
    return Promise.all([keepWorking(round, 'enqueue', 250, produce), keepWorking(round, 'dequeue', 100, consume)]);
  });
}
