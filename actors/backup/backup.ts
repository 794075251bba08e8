/** The backup actor: writes the state as etcd snapshot files, for clients to download and for the schedule. */
import { unreachable } from '../../common/base/invariant.js';
import { flushNow } from '../shared/calls/flush-now.js';
import type { BackupMessage, Reply, WrittenBackup } from '../shared/messages/backup.js';
import type { System } from '../shared/messages/dispatch.js';
import type { BackupView } from '../shared/views/backup-schedule.js';
import { withView } from '../shared/views/with-view.js';
import { CopyQueue } from './copy-queue.js';
import { asCopyError, type CopyPorts, copyState } from './copy.js';
import { Downloads } from './downloads.js';
import { offerSummary } from '../shared/views/summaries.js';
import type { BriefSummary } from '../../common/api/actor-summaries.js';

interface Backups {
  readonly ports: CopyPorts;
  readonly system: System;
  readonly queue: CopyQueue;
  readonly downloads: Downloads;
}

export const backupActor = withView({
  open: ({ ports }: { readonly ports: CopyPorts }, system): Backups => {
    const queue = new CopyQueue(ports.clock);
    const downloads = new Downloads(ports, queue);
    offerSummary(system, 'backup', () => summaryOf(queue.size, downloads.size));
    return { ports, system, queue, downloads };
  },
  view: ({ downloads }): BackupView => ({ lastDownload_ms: () => downloads.lastFinished_ms }),
  handle,
  close: ({ queue, downloads }) => {
    queue.stop();
    downloads.endAll();
  },
});

function summaryOf(copies: number, downloads: number): BriefSummary {
  const serving = downloads > 0 ? 'serving' : 'idle';
  return {
    state: copies > 0 ? 'copying' : serving,
    queued: copies,
    facts: { 'copies under way': copies, 'open downloads': downloads },
  };
}

function handle({ ports, system, queue, downloads }: Backups, message: BackupMessage): void {
  // [safety] A copy contains only what is flushed, so each begins with a flush.
  const afterFlush = <T>(work: () => T | Promise<T>): Promise<T> => flushNow(system, ports.kv).then(work);
  switch (message.type) {
    case 'begin':
      return replyWith(message.reply, () => afterFlush(() => downloads.begin()));
    case 'read':
      return replyWith(message.reply, () => downloads.read(message.request));
    case 'end':
      return replyWith(message.reply, () => downloads.end(message.id));
    case 'write': {
      const write = (): Promise<WrittenBackup> => queue.run((signal) => writeFile(ports, message.path, signal));
      return replyWith(message.reply, () => afterFlush(write));
    }
    default:
      return unreachable(message);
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
