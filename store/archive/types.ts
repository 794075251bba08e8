/** What the archive holds, and what its reader answers. The files are described in docs/reference/archive.md. */
import type { ClusterId } from '../../common/raft-types.js';
import type { RevisionRange, Span } from '../../common/archive-coverage.js';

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
  /** As granted, rounded up to whole seconds as in a backup. */
  readonly ttl: number;
}

export interface ArchivedRevision extends Stamp {
  /** All changes of the revision in their order, as `encodeRecord` gives them. */
  readonly records: readonly Uint8Array[];
  /** The leases that its puts name, as far as the member knew them. */
  readonly leases: readonly ArchivedLease[];
}

/** A change of users or roles. It makes no revision: `revision` is the store's revision at that moment. */
export interface AuthChange extends Stamp {
  /** The log index, which is the same on all members. */
  readonly index: number;
  /** Such as `user add alice`. It holds no password and no hash. */
  readonly text: string;
}

/** What the name of an archive file or a scheduled backup says. */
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

export interface ArchiveSurvey extends ClusterFiles {
  readonly bytes: number;
  /** What at least one member has archived. */
  readonly archived: readonly Span[];
  /** Each span begins at a backup. */
  readonly restorable: readonly Span[];
  /** The revisions that no restore reaches, except those that have expired. */
  readonly gaps: readonly RevisionRange[];
  /** An unfinished block at the end of a file is no damage. */
  readonly damaged: readonly { readonly path: string; readonly at: number }[];
}

/** The archive cannot give what was asked for. */
export class ArchiveError extends Error {
  override readonly name = 'ArchiveError';
  constructor(
    readonly reason: 'gap' | 'conflict' | 'cluster' | 'time' | 'format',
    message: string,
    /** The last revision within reach. */
    readonly reachable?: number,
  ) {
    super(message);
  }
}
