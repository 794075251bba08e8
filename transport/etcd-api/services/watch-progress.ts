/** Answers the progress requests of a stream of etcd's Watch service. */
import type { Header } from '../../../common/api/store-types.js';
import { NO_WATCH_ID } from '../../../common/api/watch-types.js';
import { NUL } from '../../../common/base/bytes.js';
import { defaultRange } from '../../../common/api/default-requests.js';
import { resultOf } from '../service-context.js';
import { endIfDone, type Progress, sendResponse, type Stream, type WatcherRecord } from './watch-state.js';

/** One response for all watchers of the stream, once each has delivered everything up to its revision. */
export function requestProgress(stream: Stream): void {
  const watchers = [...stream.watchers.values()];
  if (watchers.length === 0) {
    void sendRevision(stream);
    return;
  }
  const progress = { awaited: new Set<WatcherRecord>(), revision: Infinity };
  stream.progress = progress;
  for (const watcher of watchers) awaitProgress(stream, progress, watcher);
}

export function awaitProgress({ sent_revision }: Stream, { awaited }: Progress, watcher: WatcherRecord): void {
  awaited.add(watcher);
  watcher.watch.requestProgress(sent_revision);
}

async function sendRevision(stream: Stream): Promise<void> {
  const { context, streaming } = stream;
  stream.revisionsAwaited++;
  try {
    // [safety] Uses a read: a member that is rebuilding its state serves no reads, but its status has an old revision.
    // This read needs no permission.
    const body = { ...defaultRange(NUL), serializable: true, keys_only: true, limit: 1 };
    const answered = await context.request({ op: 'kv.range', body }, streaming);
    const { revision } = resultOf(answered, 'kv.range');
    // [safety] A watcher that was created meanwhile may not have reached this revision.
    if (stream.watchers.size > 0) return requestProgress(stream);
    sendResponse(stream, answered.header, revision, { watch_id: NO_WATCH_ID });
  } catch {
    // As with etcd, a client that gets no response requests progress again.
  } finally {
    stream.revisionsAwaited--;
    endIfDone(stream);
  }
}

export function noteProgress(stream: Stream, watcher: WatcherRecord, header: Header, revision: number): void {
  const { progress } = stream;
  if (!progress?.awaited.has(watcher)) return;
  progress.awaited.delete(watcher);
  progress.revision = Math.min(progress.revision, revision);
  if (progress.awaited.size > 0) return;
  // Later events were sent in the meantime, and progress must not go backwards.
  if (progress.revision < stream.sent_revision) return requestProgress(stream);
  stream.progress = null;
  sendResponse(stream, header, progress.revision, { watch_id: NO_WATCH_ID });
}
