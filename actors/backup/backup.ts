/** The backup actor: writes the state as etcd snapshot files, for clients to download and for the schedule. */
import { unreachable } from '../../common/base/invariant.js';
import type { RequestBody, ResultBody } from '../../common/operations/registry.js';
import { flushNow } from '../shared/calls/flush-now.js';
import type { BackupMessage, Reply, WrittenBackup } from '../shared/messages/backup.js';
import type { System } from '../shared/messages/dispatch.js';
import type { BackupView } from '../shared/views/backup.js';
import { withView } from '../shared/views/with-view.js';
import { CopyQueue } from './copy-queue.js';
import { asCopyError, type CopyPorts, copyState } from './copy.js';
import { Downloads } from './downloads.js';
import { offerSummary } from '../shared/views/summaries.js';
import type { BriefSummary } from '../../common/api/actor-summaries.js';

export const backupActor = withView({
  open: ({ ports }: { readonly ports: CopyPorts }, system) => new Backups(ports, system),
  view: (backups): BackupView => ({ lastDownload_ms: () => backups.lastDownload_ms }),
  handle: (backups, message: BackupMessage) => backups.handle(message),
  close: (backups) => backups.stop(),
});

class Backups {
  readonly #queue: CopyQueue;
  readonly #downloads: Downloads;
  #lastDownload_ms = -Infinity;

  constructor(
    private readonly ports: CopyPorts,
    private readonly system: System,
  ) {
    this.#queue = new CopyQueue(ports.clock);
    this.#downloads = new Downloads(ports, this.#queue);
    offerSummary(system, 'backup', () => this.#summary());
  }

  get lastDownload_ms(): number {
    return this.#lastDownload_ms;
  }

  #summary(): BriefSummary {
    const copies = this.#queue.size;
    const serving = this.#downloads.size > 0 ? 'serving' : 'idle';
    return {
      state: copies > 0 ? 'copying' : serving,
      queued: copies,
      facts: { 'copies under way': copies, 'open downloads': this.#downloads.size },
    };
  }

  handle(message: BackupMessage): void {
    switch (message.type) {
      case 'begin':
        return replyWith(message.reply, () => this.#beginDownload());
      case 'read':
        return replyWith(message.reply, () => this.#readDownload(message.request));
      case 'end':
        return replyWith(message.reply, () => this.#downloads.end(message.id));
      case 'write':
        return replyWith(message.reply, () => this.#write(message.path));
      default:
        return unreachable(message);
    }
  }

  stop(): void {
    this.#queue.stop();
    this.#downloads.endAll();
  }

  /** [safety] A copy contains only what is flushed, so each begins with a flush. */
  async #beginDownload(): Promise<string> {
    await flushNow(this.system, this.ports.kv);
    return this.#downloads.begin();
  }

  async #readDownload(request: RequestBody<'snapshot.read'>): Promise<ResultBody<'snapshot.read'>> {
    const chunk = await this.#downloads.read(request);
    if (chunk.done_bytes === chunk.file?.size_bytes) this.#lastDownload_ms = this.ports.clock.now_ms();
    return chunk;
  }

  async #write(path: string): Promise<WrittenBackup> {
    await flushNow(this.system, this.ports.kv);
    return this.#queue.run((signal) => writeFile(this.ports, path, signal));
  }
}

/** Replies with the outcome of `work`. Any failure, thrown or rejected, becomes a QuorateError. */
function replyWith<T>(reply: Reply<T>, work: () => T | Promise<T>): void {
  const working = new Promise<T>((resolve) => resolve(work()));
  reply(working.catch((error: unknown) => Promise.reject(asCopyError(error))));
}

async function writeFile(ports: CopyPorts, path: string, signal: AbortSignal): Promise<WrittenBackup> {
  const file = await ports.copyFiles.part(path);
  try {
    let taken_ms: number | undefined;
    const result = await copyState(ports, file, signal, () => {
      taken_ms ??= ports.clock.wall_ms();
    });
    signal.throwIfAborted();
    await file.publish();
    return { ...result, taken_ms: taken_ms ?? ports.clock.wall_ms() };
  } finally {
    await file.close();
  }
}
