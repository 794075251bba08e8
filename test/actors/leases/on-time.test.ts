/** Leases end on time and never early, across weeks in which the leader changes in every way. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../common/limits.js';
import { makeRandom } from '../../store/random-operations.js';
import { DAY, HOUR, type LeaseCluster, leaseCluster, MINUTE, pending } from './lease-cluster.js';

/** LEASE_SEEDS=20 tries more orders. */
const SEEDS = Number(process.env['LEASE_SEEDS'] ?? 1);
const TTLS = [20_000, 5 * MINUTE, 25 * MINUTE, 3 * HOUR, 2 * DAY, 30 * DAY];
const GAPS = [4_000, 3 * MINUTE, 9 * MINUTE, 2 * HOUR, 5 * DAY];

interface Change {
  readonly name: string;
  readonly isPlanned: boolean;
  readonly run: (cluster: LeaseCluster) => Promise<void>;
}

const restart: Change = { name: 'restart', isPlanned: true, run: (cluster) => cluster.restart() };
const crash: Change = { name: 'crash', isPlanned: false, run: (cluster) => cluster.crash() };
const failover: Change = { name: 'failover', isPlanned: false, run: (cluster) => cluster.failOver() };
const move: Change = { name: 'move-leader', isPlanned: true, run: (cluster) => cluster.moveLeader() };
const changes: readonly Change[] = [
  restart,
  crash,
  move,
  { name: 'rolling restart', isPlanned: true, run: (cluster) => cluster.restartEach() },
  { name: 'snapshot', isPlanned: true, run: (cluster) => cluster.moveLeaderAfterSnapshot() },
  { name: 'stop of all', isPlanned: true, run: (cluster) => cluster.restart(cluster.memory.members) },
  { name: 'power cut', isPlanned: false, run: (cluster) => cluster.crash(cluster.memory.members) },
];

/** The times between which a lease must end. */
interface Expected {
  readonly id: bigint;
  readonly ttl_ms: number;
  readonly mayBeRenewed: boolean;
  earliest_ms: number;
  latest_ms: number;
}

async function grant(cluster: LeaseCluster, lease: Expected): Promise<void> {
  lease.earliest_ms = cluster.memory.now_ms + lease.ttl_ms;
  await cluster.ask('lease.grant', { id: lease.id, ttl_ms: lease.ttl_ms });
  lease.latest_ms = cluster.memory.now_ms + lease.ttl_ms;
}

/** Does not wait for the response. A renewal that fails promises nothing, but it may have had its effect. */
function renew(cluster: LeaseCluster, lease: Expected, timeout_ms: number): void {
  const end_ms = cluster.memory.now_ms + lease.ttl_ms;
  lease.latest_ms = Math.max(lease.latest_ms, end_ms);
  const request = pending('lease.keepalive', { ids: [lease.id] }, (answer) => {
    if (!answer.ok || !('result' in answer) || answer.result.op !== 'lease.keepalive') return;
    if (answer.result.body.leases[0]?.ttl_ms === lease.ttl_ms) lease.earliest_ms = end_ms;
  });
  cluster.submit({ ...request, timeout_ms });
}

async function check(cluster: LeaseCluster, lease: Expected, after: string): Promise<void> {
  const left_ms = await cluster.timeToLive(lease.id);
  const end_ms = cluster.memory.now_ms + Math.max(0, left_ms + 1);
  const what = `lease ${lease.id} of ${lease.ttl_ms} ms, after ${after}`;
  assert.ok(end_ms >= lease.earliest_ms, `${what}: ${lease.earliest_ms - end_ms} ms early`);
  if (left_ms === -1) return grant(cluster, lease);
  assert.ok(end_ms <= lease.latest_ms + 200, `${what}: ${end_ms - lease.latest_ms} ms late`);
  // What this change has not used of its allowance is not left to the next one.
  lease.latest_ms = end_ms;
}

for (let seed = 1; seed <= SEEDS; seed++) {
  for (const members of [1, 3]) {
    test(`[safety] leases end neither early nor late: ${members} members, seed ${seed}`, async (t) => {
      const below = makeRandom(10 * seed + members);
      const cluster = await leaseCluster(t, members, seed);
      const { memory } = cluster;
      const leases = [...TTLS, ...TTLS].map((ttl_ms, n): Expected => {
        const mayBeRenewed = n >= TTLS.length;
        return { id: BigInt(n + 1), ttl_ms, mayBeRenewed, earliest_ms: 0, latest_ms: 0 };
      });
      for (const lease of leases) await grant(cluster, lease);
      const possible = members === 1 ? [restart, crash] : changes;
      for (let round = 0; round < 2 * changes.length; round++) {
        const change = possible[round % possible.length] ?? crash;
        await memory.advance((GAPS[(round + seed) % GAPS.length] ?? 0) * (1 + below(100) / 100));
        for (const lease of leases) await check(cluster, lease, 'a wait');
        const began_ms = memory.now_ms;
        // Renewals race the change. With slow disks, their clearing times out, or is cut short.
        for (const member of memory.members) member.slowDisk(below(3) === 0 ? 20 : 0);
        for (const lease of leases) if (lease.mayBeRenewed && below(2) === 0) renew(cluster, lease, 10 + below(200));
        await memory.advance(below(60));
        await change.run(cluster);
        for (const lease of leases) {
          const crash_ms = change.isPlanned ? 0 : Math.min(limits.lease_crash_delay_ms, lease.ttl_ms / 2);
          lease.latest_ms += memory.now_ms - began_ms + crash_ms;
          await check(cluster, lease, change.name);
        }
      }
      assert.ok(memory.now_ms > 10 * DAY);
    });
  }
}

for (const [members, change, ttl_ms, every_ms, late_share] of [
  [3, move, 20_000, 2_000, 0.05],
  [3, failover, 20_000, 7_000, 1],
  [3, failover, 5 * MINUTE, MINUTE, 0.6],
  [1, crash, 30 * MINUTE, 5 * MINUTE, 0.8],
] as const) {
  test(`a lease of ${ttl_ms} ms ends with a ${change.name} every ${every_ms} ms: ${members} members`, async (t) => {
    const cluster = await leaseCluster(t, members);
    const { memory } = cluster;
    await cluster.ask('lease.grant', { id: 1n, ttl_ms });
    const latest_ms = memory.now_ms + ttl_ms * (1 + late_share);
    while (memory.now_ms + every_ms < latest_ms) {
      await memory.advance(every_ms);
      await change.run(cluster);
    }
    await memory.advance(Math.max(0, latest_ms - memory.now_ms));
    assert.equal(await cluster.timeToLive(1n), -1);
  });
}

test('[safety] a handover’s checkpoint does not meet a lease that is granted again in the same turn', async (t) => {
  const cluster = await leaseCluster(t, 3);
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: MINUTE });
  const { leader } = cluster;
  const ignore = (): void => undefined;
  cluster.submit(
    pending('maintenance.moveleader', cluster.moveRequest(), ignore),
    pending('lease.revoke', { id: 1n }, ignore),
    pending('lease.grant', { id: 1n, ttl_ms: HOUR }, ignore),
  );
  await cluster.memory.advance(1_000);
  assert.notEqual(cluster.leader, leader);
  assert.ok((await cluster.timeToLive(1n)) > HOUR - 2_000);
});
