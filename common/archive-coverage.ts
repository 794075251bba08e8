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

/** `lost` is the last revision lost to damage, which may lie beyond all spans. */
export function coverageOf(
  spans: readonly Span[],
  backups: readonly { readonly revision: number; readonly stamp_ms: number }[],
  lost = 0,
): { archived: Span[]; restorable: Span[]; gaps: RevisionRange[] } {
  const archived = joinSpans(spans);
  const restorable = joinSpans(
    backups.map(({ revision, stamp_ms }) => {
      const after = archived.find(({ first, last }) => first <= revision + 1 && revision < last);
      return {
        first: revision,
        last: after?.last ?? revision,
        first_ms: stamp_ms,
        last_ms: after?.last_ms ?? stamp_ms,
      };
    }),
  );
  const [begin, end] = [archived[0]?.first ?? Infinity, Math.max(archived.at(-1)?.last ?? 0, lost)];
  const gaps = restorable
    .map(({ last }, at) => ({ first: last + 1, last: (restorable[at + 1]?.first ?? end + 1) - 1 }))
    // Backups may be older than the archive. The revisions between such backups have expired, and are no gap.
    .filter(({ first, last }, at) => first <= last && (first > begin || at === restorable.length - 1));
  return { archived, restorable, gaps };
}

export const rangeText = ({ first, last }: RevisionRange): string =>
  first === last ? `revision ${first}` : `revisions ${first} to ${last}`;
