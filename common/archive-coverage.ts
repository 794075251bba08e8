/** Which revisions are archived, and which of them a restore can reach. */

/** Both ends are included. */
export interface RevisionRange {
  readonly first: number;
  readonly last: number;
}

/** Revisions without a gap. */
export interface Span extends RevisionRange {
  readonly first_ms: number;
  readonly last_ms: number;
}

/** A backup's name has whole seconds, so it is known to precede only the times from this much later on. */
export const BACKUP_STAMP_MS = 1000;

function joinSpans(spans: readonly Span[]): Span[] {
  const joined: Span[] = [];
  const sorted = [...spans].sort((a, b) => a.first - b.first || a.first_ms - b.first_ms);
  for (const { first, last, first_ms, last_ms } of sorted) {
    const open = joined.at(-1);
    if (open === undefined || first > open.last + 1) joined.push({ first, last, first_ms, last_ms });
    else if (last > open.last || (last === open.last && last_ms < open.last_ms)) {
      joined[joined.length - 1] = { ...open, last, last_ms };
    }
  }
  return joined;
}

/** The first revision of the members that have archived the newest revisions. Other members' files never expire. */
export function keptFrom(spans: readonly (Span & { readonly member: string })[]): number {
  const newest = joinSpans(spans).at(-1)?.first ?? 0;
  const current = new Set(spans.filter(({ first }) => first >= newest).map(({ member }) => member));
  return spans.reduce((low, { first, member }) => (current.has(member) ? Math.min(low, first) : low), newest);
}

/** `lost` is the last revision lost to damage, which may lie beyond all spans. `kept_from` is that of `keptFrom`. */
export function coverageOf(
  spans: readonly Span[],
  backups: readonly { readonly revision: number; readonly stamp_ms: number }[],
  lost = 0,
  kept_from = 0,
): { archived: Span[]; restorable: Span[]; gaps: RevisionRange[] } {
  const archived = joinSpans(spans);
  const restorable = joinSpans(
    backups.map(({ revision, stamp_ms }) => {
      const after = archived.find(({ first, last }) => first <= revision + 1 && revision < last);
      const first_ms = stamp_ms + BACKUP_STAMP_MS;
      return { first: revision, last: after?.last ?? revision, first_ms, last_ms: after?.last_ms ?? first_ms };
    }),
  );
  const begin = Math.max(archived[0]?.first ?? Infinity, kept_from);
  const end = Math.max(archived.at(-1)?.last ?? 0, lost);
  const gaps = restorable
    .map(({ last }, at) => ({ first: last + 1, last: (restorable[at + 1]?.first ?? end + 1) - 1 }))
    // Backups may be older than the archive. The revisions between such backups have expired, and are no gap.
    .filter(({ first, last }, at) => first <= last && (first > begin || at === restorable.length - 1));
  return { archived, restorable, gaps };
}

export const rangeText = ({ first, last }: RevisionRange): string =>
  first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
