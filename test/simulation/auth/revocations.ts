/**
 * Root grants and revokes while a user reads, writes and watches, under the faults that the seed draws. Each round has
 * a prefix of its own, which is granted once and revoked for good.
 */
import type { Client } from '../../../client/index.js';
import { must } from '../checks/failure.js';
import { disturb, drawKinds, endFaults, type Stage } from '../faults/faults.js';
import { type Scene, scripted } from '../members/scene.js';
import { enableAuth, grant, login } from './scene.js';

const FAULTY_MS = 5_000;
/** The run goes on after the faults until so many revocations were acknowledged. */
const ROUNDS_MIN = 4;

type Kind = 'write' | 'read' | 'serializable read' | 'event';

interface Round {
  readonly prefix: string;
  /** The revision at which the revocation was applied, once it is acknowledged. */
  revoked_at: number | null;
  /** `revision` is that of the newest change that the user made or saw. `isLate`: begun after the acknowledgement. */
  readonly successes: { readonly kind: Kind; readonly revision: number; readonly isLate: boolean }[];
}

const ignore = (): void => undefined;

export const playRevocations = scripted(async (s) => {
  const { world } = s.cluster;
  await enableAuth(s, 'user');
  const [root, user] = [await login(s, 'root', 1_500), await login(s, 'user', 1_500)];
  const faults = faultStage(s);
  const until_ms = world.now_ms() + FAULTY_MS;
  disturb(faults, drawKinds(faults), until_ms, ignore);
  world.after(FAULTY_MS, () => endFaults(faults));
  const rounds: Round[] = [];
  const revoked = () => rounds.filter(({ revoked_at }) => revoked_at !== null);
  while (world.now_ms() < until_ms || revoked().length < ROUNDS_MIN) {
    must(world.now_ms() < until_ms + 60_000, 'rights can be changed once faults have stopped');
    const round: Round = { prefix: `round${rounds.length}/`, revoked_at: null, successes: [] };
    rounds.push(round);
    // A round is left when a call of root fails: that call may still take effect.
    await s.done(playRound(s, root, user, round).catch(ignore));
  }
  await s.pass(2_000);
  revoked().forEach(judge);
  const kinds = new Set(revoked().flatMap(({ successes }) => successes.map(({ kind }) => kind)));
  must(kinds.size === 4, 'the user succeeds in every way while it has the right', { kinds: [...kinds] });
});

/** A member that lags may still serve what the user could read before the revocation, but nothing later. */
function judge({ prefix, revoked_at, successes }: Round): void {
  for (const { kind, revision, isLate } of successes) {
    const isAllowed = revision <= (revoked_at ?? Infinity) && !(isLate && (kind === 'write' || kind === 'read'));
    const check = kind === 'event' ? 'no event is delivered' : `no ${kind === 'write' ? kind : 'read'} succeeds`;
    must(isAllowed, `${check} after the revocation of its right`, { prefix, kind, revision, revoked_at, isLate });
  }
}

async function playRound({ cluster: { world } }: Scene, root: Client, user: Client, round: Round): Promise<void> {
  const { prefix } = round;
  const key = `${prefix}key`;
  const pause = () => new Promise<void>((resolve) => world.after(100 * world.chance.fraction(), resolve));
  await grant(root, 'user', prefix);
  void watch(user, round).catch(ignore);
  await useKey(user, round, key);
  await pause();
  const revocations = [
    () => root.auth.roleRevokePermission(prefix, prefix, { prefix: true }),
    () => root.auth.userRevokeRole('user', prefix),
    () => root.auth.roleDelete(prefix),
  ];
  const revocation = world.chance.pick(revocations)();
  // These race with the revocation.
  void useKey(user, round, key);
  round.revoked_at = (await revocation).header.revision;
  await root.kv.put(key, 'not for the user');
  await useKey(user, round, key);
  await pause();
  await useKey(user, round, key);
}

async function useKey({ kv }: Client, round: Round, key: string): Promise<void> {
  const isLate = round.revoked_at !== null;
  const note = (kind: Kind, revision = 0): void => void round.successes.push({ kind, revision, isLate });
  await Promise.allSettled([
    kv.put(key, 'by the user').then(({ header }) => note('write', header.revision)),
    kv.get(key).then(({ kvs }) => note('read', kvs[0]?.modRevision)),
    kv.get(key, { serializable: true }).then(({ kvs }) => note('serializable read', kvs[0]?.modRevision)),
  ]);
}

async function watch(user: Client, { prefix, successes }: Round): Promise<void> {
  for await (const { events } of user.watch(prefix, { prefix: true, startRevision: 1 })) {
    for (const { kv } of events) successes.push({ kind: 'event', revision: kv.modRevision, isLate: false });
  }
}

const faultStage = ({ cluster }: Scene): Stage => ({
  world: cluster.world,
  network: cluster.network,
  others: {},
  actors: cluster.members.map((member) => ({
    name: member.host,
    incarnation: () => member.incarnation,
    leads: () => member.role === 'leader',
    start: () => cluster.start(member),
    stop: (powerLoss) => cluster.stop(member, powerLoss),
  })),
});
