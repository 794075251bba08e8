/** The backup actor: writes the state as etcd snapshot files, for clients to download and for the schedule. */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { unreachable } from '../../common/base/invariant.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { flushNow } from '../shared/calls/flush-now.js';
import type { BackupMessage, Respond, WrittenBackup } from '../shared/messages/backup.js';
import type { System } from '../shared/messages/dispatch.js';
import type { BackupView } from '../shared/views/backup-schedule.js';
import { CopyQueue } from './copy-queue.js';
import { asCopyError, type CopyPorts, copyState } from './copy.js';
import { Downloads } from './downloads.js';

class Backup implements Actor<BackupMessage> {
  readonly view: BackupView = { lastDownload_ms: () => this.#downloads.lastFinished_ms };
  readonly #queue: CopyQueue;
  readonly #downloads: Downloads;

  constructor(
    private readonly input: { readonly ports: CopyPorts },
    private readonly system: System,
  ) {
    this.#queue = new CopyQueue(input.ports.clock);
    this.#downloads = new Downloads(input.ports, this.#queue);
  }

  handle(message: BackupMessage): void {
    const { ports } = this.input;
    // [safety] A copy contains only what is flushed, so each begins with a flush.
    const afterFlush = <T>(work: () => T | Promise<T>): Promise<T> => flushNow(this.system, ports.kv).then(work);
    switch (message.type) {
      case 'begin':
        return respondWith(message.reply, () => afterFlush(() => this.#downloads.begin()));
      case 'read':
        return respondWith(message.reply, () => this.#downloads.read(message.request));
      case 'end':
        return respondWith(message.reply, () => this.#downloads.end(message.id));
      case 'write': {
        const write = (): Promise<WrittenBackup> => this.#queue.run((signal) => writeFile(ports, message.path, signal));
        return respondWith(message.reply, () => afterFlush(write));
      }
      default:
        return unreachable(message);
    }
  }

  close(): void {
    this.#queue.stop();
    this.#downloads.endAll();
  }

  summary(): BriefSummary {
    const copies = this.#queue.size;
    const downloads = this.#downloads.size;
    const serving = downloads > 0 ? 'serving' : 'idle';
    return {
      state: copies > 0 ? 'copying' : serving,
      queued: copies,
      facts: { 'copies under way': copies, 'open downloads': downloads },
    };
  }
}

export const backupActor = fromClass(Backup);

/** Responds with the outcome of `work`. Any failure, thrown or rejected, becomes a QuorateError. */
function respondWith<T>(respond: Respond<T>, work: () => T | Promise<T>): void {
  respond(Promise.try(work).catch((error: unknown) => Promise.reject(asCopyError(error))));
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
