/** Chooses a member for requests that any can serve: the nearest in turn, skipping silent members for a while. */
import type { Call } from '../call.js';
import { Distances } from './distances.js';

const SILENT_MS = 3_000;
/** The NATS server logs every request that it forbids, so those are repeated only this often. */
export const DENIED_MS = 600_000;

export interface KnownMembers {
  /** Chosen before all others unless it is silent: the member that an etcd API server runs on. */
  readonly preferred: string | undefined;
  names: readonly string[];
  namesById: ReadonlyMap<bigint, string>;
  /** The member that last answered as the leader. */
  leader: bigint | undefined;
  readonly distances: Distances;
  /** The NATS server from which the distances were measured. */
  server: string | undefined;
  /** When to refresh `names` and `distances`. */
  stale_from_ms: number;
  /** The call that fetches them, and how many in a row have failed. */
  refresh: Call | undefined;
  failures: number;
  /** How often the distances were measured. */
  measurements: number;
  readonly silent_until_ms: Map<string, number>;
  turn: number;
}

export const newKnownMembers = (firstTurn: number, preferred?: string): KnownMembers => ({
  preferred,
  names: [],
  namesById: new Map(),
  leader: undefined,
  distances: new Distances(),
  server: undefined,
  stale_from_ms: 0,
  refresh: undefined,
  failures: 0,
  measurements: 0,
  silent_until_ms: new Map(),
  turn: firstTurn,
});

/** The nearest of the members that are neither silent nor `avoided`. */
export function nearestMembers(members: KnownMembers, now_ms: number, avoided?: readonly string[]): readonly string[] {
  const usable = members.names.filter((name) => !isSilent(members, name, now_ms) && !avoided?.includes(name));
  return members.distances.nearest(usable);
}

/** Undefined when no member is known, or none is usable. */
export function nextMember(members: KnownMembers, now_ms: number, avoided?: readonly string[]): string | undefined {
  const { preferred } = members;
  if (preferred !== undefined && !isSilent(members, preferred, now_ms)) return preferred;
  return nextAmong(members, nearestMembers(members, now_ms, avoided));
}

/** Takes the members in turn. */
export function nextAmong(members: KnownMembers, nearest: readonly string[]): string | undefined {
  const { names } = members;
  for (let i = 0; i < names.length; i++) {
    const name = names[members.turn % names.length];
    members.turn++;
    if (name !== undefined && nearest.includes(name)) return name;
  }
  return undefined;
}

export const isSilent = ({ silent_until_ms }: KnownMembers, name: string, now_ms: number): boolean =>
  (silent_until_ms.get(name) ?? -Infinity) > now_ms;

/** Skips a member whose subject NATS forbids. */
export function markDenied(members: KnownMembers, name: string, now_ms: number): void {
  members.silent_until_ms.set(name, now_ms + DENIED_MS);
  members.distances.forget(name);
}

/** Skips for a while a member that did not answer in time, has no subscriber, or lags. */
export function markSilent(members: KnownMembers, name: string, now_ms: number): void {
  if (isSilent(members, name, now_ms + SILENT_MS)) return;
  members.silent_until_ms.set(name, now_ms + SILENT_MS);
  members.stale_from_ms = Math.min(members.stale_from_ms, now_ms + SILENT_MS);
}

/** Skips a member that lags, so that being near does not keep a client at it. Returns whether it lags. */
export function noteProgress(
  members: KnownMembers,
  name: string,
  shown: number,
  highest: number,
  now_ms: number,
): boolean {
  const { distances } = members;
  const lags = distances.differ && distances.checkLag(shown, highest, now_ms) === 'lags';
  if (lags) markSilent(members, name, now_ms);
  return lags;
}

/** Called when the cluster was replaced. */
export function forgetMembers(members: KnownMembers): void {
  members.names = [];
  members.stale_from_ms = 0;
  members.silent_until_ms.clear();
  members.distances.clear();
}
