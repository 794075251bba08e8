/**
 * The snapshots that clients download from this member: their ids, the copy that each reads, and their expiry.
 *
 * A *copy* is a snapshot file that this member writes for downloads to read. Several downloads may share one copy.
 */
import { busyError, errorOf, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { RequestBody, ResultBody } from '../../common/operations/registry.js';
import type { CopyQueue } from './copy-queue.js';
import type { CopyPorts } from './copy.js';
import { createPace, type RateLimit } from './pace.js';
import { SharedCopy } from './shared-copy.js';

/** Fits a NATS message of the default size even as JSON text, where a byte takes up to six. */
const DEFAULT_READ_BYTES = 128 * 1024;

interface Download {
  /** Null until the first read. */
  copy: SharedCopy | null;
  expiry: unknown;
  readonly pace: RateLimit;
}

export class Downloads {
  readonly #byId = new Map<string, Download>();
  /** The reads that are under way. */
  #reads = 0;
  #lastFinished_ms = -Infinity;

  constructor(
    private readonly ports: CopyPorts,
    private readonly queue: CopyQueue,
  ) {}

  get size(): number {
    return this.#byId.size;
  }

  get lastFinished_ms(): number {
    return this.#lastFinished_ms;
  }

  /** Returns the id of a new download. Its file will hold at least what is flushed now. */
  begin(): string {
    if (this.#byId.size >= limits.backup_downloads_max) throw tooMany(`${this.#byId.size} snapshot downloads`);
    const id = this.ports.random.bytes(16).toHex();
    this.#byId.set(id, { copy: null, expiry: this.#expireLater(id), pace: createPace(this.ports, 'read') });
    return id;
  }

  async read({ id, offset, limit }: RequestBody<'snapshot.read'>): Promise<ResultBody<'snapshot.read'>> {
    const download = this.#byId.get(id);
    if (download === undefined) throw unknownId(id);
    this.ports.clock.clearTimeout(download.expiry);
    download.expiry = this.#expireLater(id);
    if (this.#reads >= limits.backup_reads_max) throw errorOf('RequestTooManyRequests');
    download.copy ??= this.#nextCopy();
    this.#reads++;
    try {
      const length = Math.min(limit || DEFAULT_READ_BYTES, limits.backup_read_bytes_max);
      const part = await download.copy.read(offset, length);
      await download.pace(part.data.length);
      if (part.done_bytes === part.file?.size_bytes) this.#lastFinished_ms = this.ports.clock.now_ms();
      return part;
    } finally {
      this.#reads--;
    }
  }

  end(id: string): void {
    const download = this.#byId.get(id);
    if (download === undefined) return;
    this.#byId.delete(id);
    this.ports.clock.clearTimeout(download.expiry);
    if (download.copy !== null && !this.#copies().includes(download.copy)) download.copy.drop();
  }

  endAll(): void {
    for (const id of this.#byId.keys()) this.end(id);
  }

  /** [safety] Downloads share only a copy that has not started. A running copy may lack the latest writes. */
  #nextCopy(): SharedCopy {
    const copies = this.#copies();
    const waiting = copies.find((copy) => copy.isWaiting);
    if (waiting !== undefined) return waiting;
    if (copies.length >= limits.backup_files_max) throw tooMany(`${copies.length} snapshot files`);
    return new SharedCopy(this.ports, this.queue);
  }

  #copies(): readonly SharedCopy[] {
    return [...new Set([...this.#byId.values()].flatMap(({ copy }) => copy ?? []))];
  }

  #expireLater(id: string): unknown {
    return this.ports.clock.setTimeout(() => this.end(id), limits.backup_idle_ms);
  }
}

const IDLE = `${limits.backup_idle_ms / 1_000} s`;

const tooMany = (what: string): QuorateError =>
  busyError(`this member has ${what} open, which is the limit; retry when a download finishes or is idle for ${IDLE}`);

const unknownId = (id: string): QuorateError =>
  new QuorateError(
    'NotFound',
    `quorate: this member has no snapshot ${JSON.stringify(id.slice(0, 64))}: it was closed, was idle for ${IDLE}, ` +
      'belongs to another member, or predates a restart. Start the download again',
  );
