/**
 * Bootstrapping a cluster, which happens once. The founder (the listed name that sorts first) must learn from *all*
 * listed members, in one round of requests, that their logs are empty. The first entry then records each name and id.
 */
import type { RestoredState } from '../common/lineage.js';
import type { ClusterId, Member } from '../common/raft-types.js';

/** The responses that a member without a cluster has collected in one round. */
export interface Gathering {
  readonly self: Member;
  readonly names: readonly string[];
  readonly round: number;
  readonly answered: ReadonlyMap<string, Member>;
  readonly restored?: RestoredState;
}

export type BootstrapAnswer = {
  readonly round: number;
  readonly members: readonly string[];
  readonly cluster: ClusterId | null;
  readonly restored?: RestoredState;
};

export type Verdict =
  | { readonly type: 'waiting'; readonly missing: readonly string[] }
  /** All logs are empty, and this member is the founder. */
  | { readonly type: 'found'; readonly members: readonly Member[] }
  /** The members contradict each other; an operator has to resolve it. */
  | { readonly type: 'conflict'; readonly reason: string };

export const founderOf = (names: readonly string[]): string => [...names].sort()[0] ?? '';

export const gathering = (
  self: Member,
  names: readonly string[],
  round: number,
  restored?: RestoredState,
): Gathering => ({
  self,
  names: [...names].sort(),
  round,
  answered: new Map([[self.name, self]]),
  ...(restored && { restored }),
});

/** [safety] A restored member leaves `members` empty, so a build that ignores `restored` founds nothing with it. */
export const answerOf = ({ names, restored }: Gathering, round: number): BootstrapAnswer =>
  restored ? { round, members: [], cluster: null, restored } : { round, members: names, cluster: null };

/** [safety] Only answers to this very round count: an earlier one may come from an identity that is gone. */
export function withAnswer(known: Gathering, from: Member, answer: BootstrapAnswer): readonly [Gathering, Verdict] {
  if (answer.round !== known.round || !known.names.includes(from.name)) return [known, verdictOf(known)];
  if (answer.cluster !== null) return [known, conflict(alreadyBootstrapped(known, from))];
  // [safety] All first members begin with the same state: no log entry would ever correct a difference.
  if (answer.restored?.digest !== known.restored?.digest) return [known, conflict(otherState(known, from, answer))];
  const { members } = answer.restored ?? answer;
  if ([...members].sort().join() !== known.names.join()) return [known, conflict(otherList(known, from, members))];
  const earlier = known.answered.get(from.name);
  if (earlier !== undefined && earlier.id !== from.id) return [known, conflict(twoOfOneName(from))];
  const next = { ...known, answered: new Map(known.answered).set(from.name, from) };
  return [next, verdictOf(next)];
}

export function verdictOf(known: Gathering): Verdict {
  const missing = known.names.filter((name) => !known.answered.has(name));
  if (missing.length > 0) return { type: 'waiting', missing };
  if (founderOf(known.names) !== known.self.name) return { type: 'waiting', missing: [] };
  return { type: 'found', members: known.names.flatMap((name) => known.answered.get(name) ?? []) };
}

/** A member accepts the first entry only if that lists it, by name and id. */
export const isFirstMember = (self: Member, members: readonly Member[]): boolean =>
  members.some((member) => member.name === self.name && member.id === self.id);

const conflict = (reason: string): Verdict => ({ type: 'conflict', reason });

const alreadyBootstrapped = (known: Gathering, from: Member): string =>
  known.restored
    ? `${from.name} is in a cluster already, and a restored directory joins none: stop and restore it too, ` +
      'or start this node on an empty directory to join that cluster'
    : `${from.name} is in a cluster already, and this data directory of ${known.self.name} is new: ` +
      `it takes part once the cluster has taken in its identity (quoratectl member replace ${known.self.name})`;

const describeState = (restored: RestoredState | undefined): string =>
  restored ? `the restored state ${restored.digest} at revision ${restored.revision}` : 'an empty data directory';

const otherState = (known: Gathering, from: Member, answer: BootstrapAnswer): string =>
  `${from.name} has ${describeState(answer.restored)}, this node has ${describeState(known.restored)}: ` +
  'all listed members must restore the same file, with the same --bump-revision';

const otherList = (known: Gathering, from: Member, members: readonly string[]): string =>
  `${from.name} lists the members ${members.join()}, this node lists ${known.names.join()}: ` +
  'all must list the same';

const twoOfOneName = (from: Member): string =>
  `two data directories answer to the name ${from.name}: each member needs a name of its own`;
