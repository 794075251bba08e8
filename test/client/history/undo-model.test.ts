/** Undo with random options, after random changes of keys and leases, against docs/reference/history.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { UndoAction, UndoPlanOptions } from '../../../client/history-types.js';
import { type Client, type KeyValue, planUndo } from '../../../client/index.js';
import { PAGE_SIZES } from '../../../common/api/pages.js';
import { toName } from '../../../common/api/ranges.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { makeRandom, oneOf, type Random } from '../../store/random-operations.js';

const ROUNDS = 150;
const WRITES: readonly (UndoAction | undefined)[] = ['put_back', 'change', 'delete'];

interface Pair {
  readonly value: string;
  readonly lease: bigint;
  readonly modRevision: number;
}
type State = ReadonlyMap<string, Pair>;

/** One round's keys, which lie below a prefix of their own, and its leases. */
class Scene {
  readonly alive: Set<bigint>;
  /** It is named after the lease that it may have. */
  readonly lock: string;
  /** With a lease, it only looks like a task's claim. */
  readonly claim: string;
  readonly keys: readonly string[];

  constructor(
    readonly client: Client,
    readonly random: Random,
    readonly prefix: string,
    private readonly leases: readonly [bigint, bigint, bigint],
  ) {
    this.alive = new Set([0n, ...leases]);
    this.lock = `${prefix}lock/${leases[0].toString(16)}`;
    this.claim = `${prefix}claim/x`;
    this.keys = [`${prefix}a`, `${prefix}b`, `${prefix}m`, `${prefix}z`, this.lock, this.claim];
  }

  async pairs(): Promise<readonly KeyValue[]> {
    return (await this.client.kv.get(this.prefix, { prefix: true })).kvs;
  }

  async state(): Promise<State> {
    const kvs = await this.pairs();
    return new Map(kvs.map((kv) => [toName(kv.key), { ...kv, value: toName(kv.value) }]));
  }

  /** Puts a key right after the prefix, which no undo may touch. Resolves with the revision. */
  async mark(): Promise<number> {
    return (await this.client.kv.put(this.prefix.replace('/', '0'), '')).header.revision;
  }

  async put(key: string): Promise<void> {
    const leases = [...this.alive].filter((id) => key !== this.lock || id === 0n || id === this.leases[0]);
    await this.client.kv.put(key, oneOf(this.random, ['x', 'y']), { lease: oneOf(this.random, leases) });
  }

  async endLease(): Promise<void> {
    const id = oneOf(this.random, this.leases);
    if (this.alive.delete(id)) await this.client.lease.revoke(id);
  }

  async change(key = oneOf(this.random, this.keys)): Promise<void> {
    const kind = this.random(8);
    if (kind === 0) await this.endLease();
    else if (kind < 3) await this.client.kv.delete(key);
    else await this.put(key);
  }
}

interface Planned {
  readonly action: UndoAction;
  /** What is put. */
  readonly pair?: Pair;
}

/** What would bring a key back, if no lock and no lease of another program stood in the way. */
function wayBack({ alive }: Scene, options: UndoPlanOptions, old?: Pair, now?: Pair): Planned | undefined {
  if (old === undefined) return now && { action: 'delete' };
  const has = (lease?: bigint): boolean => options.prefix === true && now?.value === old.value && now.lease === lease;
  if (has(old.lease)) return undefined;
  const hasEnded = !alive.has(old.lease);
  const lease = hasEnded ? options.lease : options.prefix ? old.lease : (options.lease ?? old.lease);
  const hasNewLease = now !== undefined && now.lease !== 0n && now.lease !== lease;
  if (hasEnded && hasNewLease && (options.prefix || lease === undefined)) return { action: 'registered_again' };
  if (lease === undefined) return { action: 'lease_ended' };
  if (has(lease)) return undefined;
  return { action: now === undefined ? 'put_back' : 'change', pair: { ...old, lease } };
}

function plannedFor(scene: Scene, options: UndoPlanOptions, key: string, old?: Pair, now?: Pair): Planned | undefined {
  const way = wayBack(scene, options, old, now);
  if (way === undefined) return undefined;
  const isLeased = (pair?: Pair): boolean => pair !== undefined && pair.lease !== 0n;
  const lockKeys = options.includeLeased ? (options.prefix ? [scene.lock] : []) : [scene.lock, scene.claim];
  if (lockKeys.includes(key) && (isLeased(old) || isLeased(now))) return { action: 'lock' };
  if (!options.prefix || options.includeLeased || !WRITES.includes(way.action)) return way;
  const losesLease = isLeased(now) && way.pair?.lease !== now?.lease;
  return losesLease && (old === undefined || isLeased(old)) ? { action: 'leased' } : way;
}

const shown = (state: State) => new Map([...state].map(([key, { value, lease }]) => [key, `${value} ${lease}`]));

/** Changes keys and leases after the plan. Resolves with the action that each step must have after the write. */
async function disturbAndWrite(scene: Scene, planned: Map<string, Planned>, write: () => Promise<unknown>) {
  const compared = await scene.state();
  for (let count = scene.random(4); count > 0; count--) await scene.change();
  if (scene.random(3) === 0) await scene.endLease();
  const expected = new Map(await scene.state());
  const actions = new Map<string, UndoAction>();
  for (const [key, { action, pair }] of planned) {
    actions.set(key, action);
    if (!WRITES.includes(action)) continue;
    if (expected.get(key)?.modRevision !== compared.get(key)?.modRevision) actions.set(key, 'conflict');
    else if (pair === undefined) expected.delete(key);
    else if (scene.alive.has(pair.lease)) expected.set(key, pair);
    else actions.set(key, 'lease_ended');
  }
  await write();
  assert.deepEqual(shown(await scene.state()), shown(expected));
  return actions;
}

/** `kv.undo` throws where a plan skips the key. */
async function checkKvUndo(scene: Scene, key: string, options: UndoPlanOptions, planned?: Planned): Promise<void> {
  const { to, seen, lease, includeLeased } = options;
  const expected = new Map(await scene.state());
  const undoing = scene.client.kv.undo(key, { to, seen, lease, includeLeased });
  if (planned === undefined || WRITES.includes(planned.action)) {
    const action = planned === undefined ? 'none' : planned.pair === undefined ? 'delete' : 'put';
    const response = await undoing;
    assert.deepEqual([response.action, response.lease], [action, planned?.pair?.lease ?? 0n]);
    if (planned?.pair === undefined) expected.delete(key);
    else expected.set(key, planned.pair);
  } else {
    await assert.rejects(undoing, { code: planned.action === 'lock' ? 'FailedPrecondition' : 'NotFound' });
  }
  assert.deepEqual(shown(await scene.state()), shown(expected));
}

/** Resolves with the actions that it has seen. */
async function runRound(scene: Scene): Promise<Iterable<UndoAction>> {
  const { client, random, keys } = scene;
  const prefix = random(3) > 0;
  const target = prefix ? scene.prefix : oneOf(random, keys);
  const undone = prefix ? keys.toSorted() : [target];
  for (const key of keys) if (random(4) > 0) await scene.put(key);
  const to = await scene.mark();
  const oldPairs = (await scene.pairs()).filter(({ key }) => undone.includes(toName(key)));
  const past = await scene.state();
  if (random(2) === 0) await scene.endLease();
  for (const key of keys) if (random(4) > 0) await scene.change(key);
  const seen = await scene.mark();
  const known = await scene.state();
  if (random(5) === 0) await scene.change(oneOf(random, undone));
  const present = await scene.state();

  const lease = random(2) === 0 ? oneOf(random, [...scene.alive]) : undefined;
  const readCompacted = () => Promise.resolve(oldPairs.toReversed());
  const options = { prefix, to, seen, lease, includeLeased: random(3) === 0, readCompacted };
  const isCompacted = random(4) === 0;
  if (isCompacted) await client.kv.compact(seen);
  if (undone.some((key) => known.get(key)?.modRevision !== present.get(key)?.modRevision)) {
    await assert.rejects(planUndo(client, target, options), { code: 'Aborted' });
    return [];
  }

  const planned = new Map<string, Planned>();
  for (const key of undone) {
    const step = plannedFor(scene, options, key, past.get(key), present.get(key));
    if (step !== undefined) planned.set(key, step);
  }
  const plan = await planUndo(client, target, options);
  const actionsOfPlan = () => plan.steps.map(({ key, action }) => [toName(key), action]);
  assert.deepEqual(
    actionsOfPlan(),
    [...planned].map(([key, { action }]) => [key, action]),
  );
  if (!prefix && !isCompacted) {
    await checkKvUndo(scene, target, options, planned.get(target));
    return [];
  }
  const actions = await disturbAndWrite(scene, planned, () => plan.write());
  assert.deepEqual(actionsOfPlan(), [...actions]);
  assert.equal(plan.written, [...actions.values()].filter((action) => WRITES.includes(action)).length);
  return actions.values();
}

test('[safety] it restores keys with their leases, and spares locks, live leases and unseen changes', async (t) => {
  const sizes = { ...PAGE_SIZES };
  Object.assign(PAGE_SIZES, { first_keys: 1, keys_max: 3 });
  t.after(() => Object.assign(PAGE_SIZES, sizes));
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const random = makeRandom(1);
  const grant = async (): Promise<bigint> => (await client.lease.grant(3_600_000)).id;
  const actions = new Set<UndoAction>();
  for (let round = 0; round < ROUNDS; round++) {
    const leases = await Promise.all([grant(), grant(), grant()]);
    for (const action of await runRound(new Scene(client, random, `${round}p/`, leases))) actions.add(action);
  }
  assert.deepEqual(actions, new Set([...WRITES, 'lock', 'leased', 'lease_ended', 'registered_again', 'conflict']));
});
