/** Passes a watcher's events on to its stream. The watcher pauses when its client or the server's memory is behind. */
import type { Header } from '../../../common/api/store-types.js';
import { revisionTooLarge } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import type { WatchEvent } from '../../../common/api/watch-types.js';
import type { Hold } from './watch-memory.js';
import { responsesOf, writeChunks } from './watch-responses.js';
import { resume, type Stream, type WatcherRecord } from './watch-state.js';

/** The buffer for a client that does not read. Beyond it, watchers pause and later resume where they were. */
const UNSENT_BYTES_MAX = 4 * 1024 * 1024;

/** Throws if the revision is too large. */
export function addFragment(
  stream: Stream,
  watcher: WatcherRecord,
  revision: number,
  events: readonly WatchEvent[],
): void {
  const { memory, sender, holds } = stream;
  if (watcher.arriving === null && sender.unsent_bytes > UNSENT_BYTES_MAX) return pause(stream, watcher);
  watcher.arriving ??= memory.hold(events);
  const hold = watcher.arriving;
  holds.add(hold);
  memory.add(hold, events);
  const most = limits.etcd_api_revision_bytes_max;
  if (hold.revision.bytes > most) throw revisionTooLarge(revision, most, 'watch fewer keys, or without prev_kv');
  if (!memory.lacksMemoryFor(hold)) return;
  watcher.watch.pause();
  memory.waiting.set(watcher, () => watcher.watch.resume());
}

export function dropFragments(stream: Stream, watcher: WatcherRecord): void {
  if (watcher.arriving !== null) release(stream, watcher.arriving);
  watcher.arriving = null;
}

export function release({ holds, memory }: Stream, hold: Hold): void {
  if (!holds.has(hold)) return;
  holds.delete(hold);
  memory.release(hold);
}

export function sendEvents(
  stream: Stream,
  watcher: WatcherRecord,
  header: Header,
  revision: number,
  events: readonly WatchEvent[],
): void {
  const { context, memory, sender } = stream;
  const { arriving, fragment, id, turn } = watcher;
  if (arriving !== null) memory.add(arriving, events);
  const chunks = arriving?.revision.chunks ?? writeChunks(events, context.message_bytes_max);
  const head = { header: context.header(header, revision), watch_id: id };
  const responses = responsesOf(head, chunks, fragment ? context.message_bytes_max : Infinity);
  watcher.arriving = null;
  stream.sent_revision = Math.max(stream.sent_revision, revision);
  turn.run(() => {
    if (arriving !== null) sender.sendLarge(responses, () => release(stream, arriving));
    else for (const response of responses) sender.sendEvents(response);
  });
  if (sender.unsent_bytes > UNSENT_BYTES_MAX || !turn.isOver) pause(stream, watcher);
}

function pause(stream: Stream, watcher: WatcherRecord): void {
  if (stream.paused.has(watcher)) return;
  stream.paused.add(watcher);
  watcher.watch.pause('unread');
  if (!watcher.turn.isOver) watcher.turn.run(() => resume(stream, watcher));
}
