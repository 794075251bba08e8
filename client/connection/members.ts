/** Chooses a member for requests that any can serve: round robin, skipping silent members for a while. */

const SILENT_MS = 3_000;

export interface KnownMembers {
  /** Chosen before all others unless it is silent: the member that an etcd API server runs on. */
  readonly preferred: string | undefined;
  names: readonly string[];
  /** When to refresh `names`. */
  stale_from_ms: number;
  refreshing: boolean;
  readonly silent_until_ms: Map<string, number>;
  turn: number;
}

export const newKnownMembers = (firstTurn: number, preferred?: string): KnownMembers => ({
  preferred,
  names: [],
  stale_from_ms: 0,
  refreshing: false,
  silent_until_ms: new Map(),
  turn: firstTurn,
});

/** The next member that is not silent; undefined when none is known, or all are silent. */
export function nextMember(members: KnownMembers, now_ms: number): string | undefined {
  const { preferred, names } = members;
  if (preferred !== undefined && !isSilent(members, preferred, now_ms)) return preferred;
  for (let i = 0; i < names.length; i++) {
    const name = names[members.turn % names.length];
    members.turn++;
    if (name !== undefined && !isSilent(members, name, now_ms)) return name;
  }
  return undefined;
}

export const isSilent = ({ silent_until_ms }: KnownMembers, name: string, now_ms: number): boolean =>
  (silent_until_ms.get(name) ?? -Infinity) > now_ms;

/** Skips for a while a member that did not answer in time or has no subscriber. */
export function markSilent(members: KnownMembers, name: string, now_ms: number): void {
  members.silent_until_ms.set(name, now_ms + SILENT_MS);
  members.stale_from_ms = Math.min(members.stale_from_ms, now_ms + SILENT_MS);
}

/** Called when the cluster was replaced. */
export function forgetMembers(members: KnownMembers): void {
  members.names = [];
  members.stale_from_ms = 0;
  members.silent_until_ms.clear();
}
