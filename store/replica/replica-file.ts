/**
 * replica.json: marks a data directory as a replica's, and records which cluster and prefixes it has copied.
 *
 * A *replica* serves reads from its *copy* of the keys under those prefixes. A *position* is a revision together with a
 * *timeline*, the random id that a leader logs, so it names one state even if a restore has reused the revision.
 */
import { crc32c } from '@node-rs/crc32';
import { NUL, prefixEnd, toText } from '../../common/base/bytes.js';
import { dataEntries } from '../directory-entries.js';
import type { Disk } from '../engine/ports.js';
import { replaceFile } from '../engine/replace-file.js';
import { DamagedError, DirectoryError, DiskError } from '../errors.js';
import { makeQueue } from '../state/store-state.js';
import { PATH as IDENTITY, REPLICA_PATH, RESTORING } from '../identity-format.js';
import { normalize } from '../../common/api/ranges.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import type { Position } from '../../common/operations/timeline.js';

const FORMAT = 1;
const ADVICE = 'remove the data directory, and the replica will copy its keys again';
/** After a crash, the copy's age is overestimated by at most this much. */
const CONTACT_SAVE_MS = 5_000;
/** A client that has missed more elections than this gets no past events while the replica is cut off. */
const POSITIONS_MAX = 32;

interface StoredCopy {
  /** The state directory of the current copy. */
  readonly directory: string;
  /** In hex, and in order. */
  readonly prefixes: readonly string[];
  /** A revision that the copy has flushed. A state below it has lost writes. Files of 0.6.0 and earlier lack it. */
  readonly revision?: number;
}

export interface FileContent {
  readonly cluster_name: string;
  /** The cluster's id in hex. Null before the first copy. */
  readonly cluster: string | null;
  readonly copy: StoredCopy | null;
  /** When the copy was last known to be current, by the wall clock; 0 for never. */
  readonly contact_ms: number;
  /** Unused, but part of the file's format. */
  readonly floor: number;
  /** Why the replica no longer follows its cluster. */
  readonly halted?: string;
  /** The revision of the replica's next compaction, and the bytes of the events after it. */
  readonly history: { readonly revision: number; readonly bytes: number };
  /** The furthest known revision of each timeline in the copy's history, oldest first. */
  readonly positions?: readonly Position[];
}

/** The content changes in memory first, and `save` writes it. Concurrent saves share a write. */
export class ReplicaFile {
  #current: FileContent;
  #saved: FileContent;
  #isClosed = false;
  readonly #inTurn = makeQueue();

  private constructor(
    private readonly disk: Disk,
    content: FileContent,
  ) {
    this.#current = content;
    this.#saved = content;
  }

  /** Creates the file in a new directory. Refuses a member's directory, and a copy of a cluster of another name. */
  static async open(disk: Disk, cluster_name: string): Promise<ReplicaFile> {
    if ((await disk.read(IDENTITY)) || (await disk.read(RESTORING)) || (await dataEntries(disk, 'log')).length > 0) {
      throw new DirectoryError('this data directory belongs to a member: give the replica a --data-dir of its own');
    }
    const bytes = await disk.read(REPLICA_PATH);
    const file = bytes === undefined ? await create(disk, cluster_name) : parse(toText(bytes) ?? '');
    if (file.cluster !== null && file.cluster_name !== cluster_name) {
      throw new DirectoryError(
        `this data directory has a replica of cluster ${file.cluster_name}, not of ${cluster_name}: start it with ` +
          `--cluster-name ${file.cluster_name}, or use another --data-dir`,
      );
    }
    return new ReplicaFile(disk, { ...file, cluster_name });
  }

  get current(): FileContent {
    return this.#current;
  }

  get contact_ms(): number {
    return this.#current.contact_ms;
  }

  /** Why the replica has permanently stopped following its cluster. Empty if it has not. */
  get halted(): string {
    return this.#current.halted ?? '';
  }

  get positions(): readonly Position[] {
    return this.#current.positions ?? [];
  }

  /** Forgetting a position is safe, so only a new timeline is saved at once. */
  notePosition({ timeline, revision }: Position): void {
    const known = this.positions.find((each) => each.timeline === timeline);
    if (timeline === 0 || revision <= (known?.revision ?? 0)) return;
    const others = this.positions.filter((each) => each !== known);
    this.change({ positions: [...others, { timeline, revision }].slice(-POSITIONS_MAX) });
    if (known === undefined) this.save().catch(() => undefined);
  }

  /** Caps all positions at revision `last`, and resolves once that is durable. */
  forgetPositionsAfter(last: number): Promise<void> {
    const positions = this.positions.map(({ timeline, revision }) => ({
      timeline,
      revision: Math.min(revision, last),
    }));
    this.change({ positions });
    return this.save((saved) => saved.positions?.some(({ revision }) => revision > last) === true);
  }

  change(fields: Partial<FileContent>): void {
    this.#current = { ...this.#current, ...fields };
  }

  noteHalted(halted: string): Promise<void> {
    this.change({ halted });
    return this.save();
  }

  /** Records that the copy was current at this time. */
  noteContact(contact_ms: number): void {
    this.change({ contact_ms });
    // An earlier time on the disk is safe, so a later time is saved only now and then.
    const isDue = (saved: FileContent): boolean =>
      this.contact_ms < saved.contact_ms || this.contact_ms >= saved.contact_ms + CONTACT_SAVE_MS;
    this.save(isDue).catch(() => undefined);
  }

  /** Forgets the last contact, and resolves once that is durable. */
  forgetContact(): Promise<void> {
    this.change({ contact_ms: 0 });
    return this.save((saved) => saved.contact_ms !== 0);
  }

  async save(isDue = (saved: FileContent): boolean => this.#current !== saved): Promise<void> {
    if (this.#isClosed) throw new Error('the store was closed');
    await this.#inTurn(async () => {
      if (!isDue(this.#saved)) return;
      const content = this.#current;
      await write(this.disk, content);
      this.#saved = content;
    });
  }

  /** Saves a last time, if it can. */
  close(): Promise<void> {
    const saved = this.save().catch(() => undefined);
    this.#isClosed = true;
    return saved;
  }
}

async function write(disk: Disk, file: FileContent): Promise<void> {
  const text = JSON.stringify({ format: FORMAT, ...file, checksum: crc32c(JSON.stringify(file)) }, null, 2);
  await replaceFile(disk, REPLICA_PATH, text).catch((error: unknown) => {
    throw new DiskError(`${REPLICA_PATH} cannot be written: ${String(error)}`, { cause: error });
  });
}

async function create(disk: Disk, cluster_name: string): Promise<FileContent> {
  // [safety] The store may be a member's, or the last copy of a lost cluster.
  if ((await dataEntries(disk, 'store')).length > 0) {
    throw new DamagedError(`${REPLICA_PATH} is missing, but store/ is not empty: if it is a replica's, ${ADVICE}`);
  }
  const file = { cluster_name, cluster: null, copy: null, contact_ms: 0, floor: 0, history: { revision: 0, bytes: 0 } };
  await write(disk, file);
  return file;
}

function parse(text: string): FileContent {
  const damaged = new DamagedError(`${REPLICA_PATH} is damaged: ${ADVICE}`);
  let stored: FileContent & { readonly format: number; readonly checksum: number };
  try {
    stored = Object(JSON.parse(text)) as typeof stored;
  } catch {
    throw damaged;
  }
  const { format, checksum, ...file } = stored;
  if (format > FORMAT) {
    throw new DirectoryError(
      `${REPLICA_PATH} has format ${format}; this build knows format ${FORMAT}: start a newer build`,
    );
  }
  if (format !== FORMAT || checksum !== crc32c(JSON.stringify(file))) throw damaged;
  return file;
}

/* ---- prefixes, in hex as the file has them ----------------------------------------------------------------------- */

/** The sorted key ranges that both lists of prefixes cover. An empty list means all keys. */
export function sharedRanges(some: readonly string[], others: readonly string[] = []): readonly KeyRange[] {
  const shared = [...within(some, others), ...within(others, some)];
  return normalize(shared.map((prefix) => rangeOf(new Uint8Array(Buffer.from(prefix, 'hex')))));
}

const orAll = (prefixes: readonly string[]): readonly string[] => (prefixes.length > 0 ? prefixes : ['']);

const within = (inner: readonly string[], outer: readonly string[]): readonly string[] =>
  orAll(inner).filter((prefix) => orAll(outer).some((other) => prefix.startsWith(other)));

const rangeOf = (prefix: Uint8Array): KeyRange => ({
  key: prefix.length > 0 ? prefix : NUL,
  range_end: prefixEnd(prefix),
});
