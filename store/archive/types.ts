/** The types of the archive's content and of its reader's results. */
import type { ClusterId } from '../../common/raft-types.js';
import type { KnownState } from './divergence.js';
import { rangeText, type RevisionRange, type Span } from '../../common/archive-coverage.js';

export type { RevisionRange, Span };

/** When a change was made, and by whom. */
export interface Stamp {
  readonly revision: number;
  /** The member's wall clock when it applied the change. */
  readonly time_ms: number;
  /** The member was catching up, so the change was made at `time_ms` at the latest. */
  readonly late: boolean;
  readonly user?: string | undefined;
}

export interface ArchivedLease {
  readonly id: bigint;
  /** The TTL as granted, rounded up to whole seconds as in a backup. */
  readonly ttl: number;
}

/** A revision to be written. Its records may be encoded one by one, so a large revision is not in memory twice. */
export interface UnwrittenRevision extends Omit<ArchivedRevision, 'records'> {
  readonly records: Pick<ArchivedRevision['records'], 'length' | 'at'>;
}

export interface ArchivedRevision extends Stamp {
  /** All changes of the revision in their order, as `encodeRecord` gives them. */
  readonly records: readonly Uint8Array[];
  /** The leases that its puts name, as far as the member knew them. */
  readonly leases: readonly ArchivedLease[];
}

/** A change of users or roles. It makes no revision: `revision` is the store's revision at that moment. */
export interface AuthChange extends Stamp {
  /** The log index, which is the same on all members, or `COPY_INDEX`. */
  readonly index: number;
  /** A description, such as `user add alice`. It holds no password and no hash. */
  readonly text: string;
  /** The changed rows. The files of 0.2.0 lack them. */
  readonly accounts?: AccountRows | undefined;
}

/** Marks a copy of all users and roles, which a member writes when it has missed some of their changes. */
export const COPY_INDEX = 0;

/** The rows that lead from one state of the users and roles to another. States are numbered by `stepOf`. */
export interface AccountRows {
  /** The state before the change. It is 0 for a copy, which replaces any state. */
  readonly from: number;
  readonly to: number;
  /** The name and the JSON of each changed row of the auth table, with password hashes. A deleted row is null. */
  readonly rows: readonly (readonly [name: string, row: string | null])[];
  /** Only in a copy. The changes that the member has missed were made at this revision or later. */
  readonly since?: number | undefined;
}

/** The fields in the name of an archive file or a scheduled backup. */
export interface NamedFile {
  readonly name: string;
  readonly cluster: ClusterId;
  readonly member: string;
  /** When the file was begun. */
  readonly stamp_ms: number;
  /** The first revision of an archive file, or the revision of a backup. */
  readonly revision: number;
}

export interface FoundFile extends NamedFile {
  readonly path: string;
}

/** The files of one cluster id, each list in the order of revisions. */
export interface ClusterFiles {
  readonly cluster: ClusterId;
  readonly files: readonly FoundFile[];
  readonly backups: readonly FoundFile[];
}

/** Where a cluster's archive ends. A starting member compares this with its store. */
export interface ArchiveEnds extends ClusterFiles {
  /** The last changes of each member, by its name in the files. */
  readonly members: ReadonlyMap<string, KnownState>;
  /** The last state of users and roles in the newest files, or 0. */
  readonly auth_step: number;
}

/** What a cluster's files cover. Backups that were found damaged are in `damaged`, and not in `backups`. */
export interface ArchiveSurvey extends ClusterFiles {
  /** The size of the archive files. */
  readonly bytes: number;
  /** The size of the backups that were checked. */
  readonly backup_bytes: number;
  /** Earlier revisions have expired, even if files of a former member still have some. */
  readonly kept_from: number;
  /** The directories with the files of this cluster's abandoned histories. */
  readonly abandoned: readonly string[];
  /** What at least one member has archived. */
  readonly archived: readonly Span[];
  /** What a restore can reach. Each span begins at a backup. */
  readonly restorable: readonly Span[];
  /** The revisions that no restore reaches, except those that have expired. */
  readonly gaps: readonly RevisionRange[];
  /** Where damage begins; 0 for a backup. At a file's end, zeros count as damage but an unfinished block does not. */
  readonly damaged: readonly { readonly path: string; readonly at: number }[];
  /** The last revision before each damaged block. */
  readonly damaged_after: readonly number[];
}

/** The archive cannot provide the requested revision, time or cluster. */
export class ArchiveError extends Error {
  override readonly name = 'ArchiveError';
  constructor(
    readonly reason: 'gap' | 'conflict' | 'cluster' | 'time' | 'format',
    message: string,
    /** The last revision that can be restored. */
    readonly reachable?: number,
  ) {
    super(message);
  }
}

/** Throws for revisions that no intact file has. */
export function refuseGap(gap: RevisionRange): never {
  const reachable = gap.first - 1;
  const message = `no intact archive file has ${rangeText(gap)}: the last restorable revision is ${reachable}`;
  throw new ArchiveError('gap', message, reachable);
}
