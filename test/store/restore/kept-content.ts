/** What each way of rebuilding a store keeps of its content. Only the losses are listed, so all else is compared. */
import { type Content, withoutRows } from '../../model/store-content.js';

const inWholeSeconds = (duration_ms: number): number => 1_000 * Math.ceil(duration_ms / 1_000);

/** etcd's format has no notes and no timelines. It has whole seconds, and does not say when a password was set. */
export function keptByBackup(content: Content): Content {
  const { auth, leases, rows } = content;
  // Without users and roles, a restore begins the auth revision anew.
  const revision = auth.users.length + auth.roles.length === 0 ? 0 : auth.revision;
  return {
    ...content,
    leases: leases.map((lease) => ({ ...lease, remaining_ms: inWholeSeconds(lease.remaining_ms) })),
    auth: { ...auth, revision, users: auth.users.map((user) => ({ ...user, password_revision: 0 })) },
    notes: { disabled: { index: 0, revision: 0 }, grantors: [] },
    timeline: undefined,
    rows: withoutRows(rows, 'lntu'),
  };
}

/** A jump of the revision compacts the history. Each lease gets a new id and its full TTL, and loses its grantor. */
export function keptByJump(content: Content): Content {
  const { pairs, notes, rows } = content;
  const nameOf = ({ keys, ttl_ms }: Content['leases'][number]): string => JSON.stringify([keys, ttl_ms]);
  const leases = content.leases.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const placeOf = (lease: bigint): bigint => (lease === 0n ? -2n : BigInt(leases.findIndex(({ id }) => id === lease)));
  return {
    ...content,
    revision: 0,
    compact_revision: 0,
    pairs: pairs.map((pair) => ({ ...pair, lease: placeOf(pair.lease) })),
    leases: leases.map((lease) => ({ ...lease, id: placeOf(lease.id), remaining_ms: 0 })),
    notes: { ...notes, grantors: [] },
    rows: withoutRows(rows, 'aln'),
  };
}

/** A restore from the archive begins with a backup, and always jumps. */
export const keptByArchive = (content: Content): Content => keptByJump(keptByBackup(content));

/** The archive knows only of the leases that have keys. */
export const withoutIdleLeases = (content: Content): Content => ({
  ...content,
  leases: content.leases.filter(({ keys }) => keys.length > 0),
});
