/** One copy of the state in a scratch file, for the downloads that waited for it together. */
import { EMPTY } from '../../common/base/bytes.js';
import { orTimeout } from '../../common/base/clock.js';
import { badRequest, type QuorateError } from '../../common/api/errors.js';
import type { ResultBody } from '../../common/operations/registry.js';
import type { CopyFile, ExportProgress, ExportResult } from '../../store/ports.js';
import type { CopyQueue } from './copy-queue.js';
import { asCopyError, type CopyPorts, copyState } from './copy.js';

/** How long a read waits for the file before it reports progress. Well below the time after which clients resend. */
const POLL_MS = 200;

export class SharedCopy {
  /** Null while it waits for its turn. */
  #progress: ExportProgress | null = null;
  #ready: { readonly file: CopyFile; readonly result: ExportResult } | null = null;
  #error: QuorateError | null = null;
  readonly #cancel = new AbortController();
  /** Resolves when the copy is ready or has failed. */
  readonly #ended: Promise<void>;

  constructor(
    private readonly ports: CopyPorts,
    queue: CopyQueue,
  ) {
    this.#ended = queue
      .run((signal) => this.#write(signal), this.#cancel)
      .catch((error: unknown) => {
        this.#error = asCopyError(error);
        ports.logger.warn('failed to write a snapshot for a client', { reason: this.#error.message });
      });
  }

  get isWaiting(): boolean {
    return this.#progress === null && this.#error === null;
  }

  async read(offset: number, limit: number): Promise<ResultBody<'snapshot.read'>> {
    if (this.#ready === null && this.#error === null) await orTimeout(this.ports.clock, POLL_MS, this.#ended);
    if (this.#error !== null) throw this.#error;
    if (this.#ready === null) {
      const { phase = 'waiting', done_bytes = 0, total_bytes = 0 } = this.#progress ?? {};
      return {
        phase,
        done_bytes: Math.round(done_bytes),
        total_bytes: Math.round(total_bytes),
        file: null,
        data: EMPTY,
      };
    }
    const { file, result } = this.#ready;
    const { size_bytes } = result;
    if (offset > size_bytes) throw badRequest(`read: offset is ${offset}; the snapshot has ${size_bytes} bytes`);
    const data = new Uint8Array(Math.min(limit, size_bytes - offset));
    await file.read(data, offset);
    return { phase: 'ready', done_bytes: offset + data.length, total_bytes: size_bytes, file: result, data };
  }

  /** Cancels the copy or frees its file. */
  drop(): void {
    this.#cancel.abort(new Error('no client is downloading it any more'));
    this.#ready?.file
      .close()
      .catch((error: unknown) => this.ports.logger.warn('failed to close a snapshot file', { reason: String(error) }));
  }

  async #write(signal: AbortSignal): Promise<void> {
    const { clock, copyFiles, logger } = this.ports;
    this.#progress = { phase: 'counting', done_bytes: 0, total_bytes: 0 };
    const began_ms = clock.now_ms();
    logger.info('writing a snapshot for a client');
    const file = await copyFiles.scratch();
    try {
      const result = await copyState(this.ports, file, signal, (progress) => (this.#progress = progress));
      signal.throwIfAborted();
      this.#ready = { file, result };
      const { revision, size_bytes } = result;
      const took_ms = Math.round(clock.now_ms() - began_ms);
      logger.info('snapshot written for a client', { revision, size_bytes, took_ms });
    } catch (error) {
      await file.close();
      throw error;
    }
  }
}
