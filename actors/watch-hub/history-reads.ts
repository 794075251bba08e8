/** Reads past events from the store for a group of watchers (watch-hub.ts), for catch-up.ts and transfers.ts. */
import { QuorateError } from '../../common/api/errors.js';
import { type WatchResponse, watchResponse } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import { advance } from '../../machines/watchers.js';
import type { History, HistoryRequest } from '../../store/ports.js';
import { failIn } from '../shared/messages/dispatch.js';
import type { HubContext } from './context.js';
import { type HubMessage, postToHub, type Reading } from './messages.js';
import { type Bundle, type Group, openWatchers, passesFilters, type Span } from './session.js';
import type { Sessions } from './sessions.js';

interface HistoryReadsContext extends Pick<HubContext, 'kv' | 'clock' | 'system' | 'channels' | 'queue'> {
  readonly sessions: Sessions;
}

export class HistoryReads {
  constructor(private readonly context: HistoryReadsContext) {}

  /**
   * Reads from revision `from` on. `span` is the part of a large revision that has the watchers' events. A read that
   * starts before that revision stops short of it, and one that starts at it reads only the span.
   */
  async read(
    bundle: Bundle,
    from: number,
    span: Span | null,
    portion?: Pick<HistoryRequest, 'bytes_max' | 'tally'>,
  ): Promise<Reading> {
    const history = await this.context.kv.history({
      ranges: bundle.ranges,
      from,
      prev_kv: bundle.create.prev_kv,
      bytes_max: limits.watch_read_bytes,
      revisions_max: limits.watch_read_revisions,
      in_parts: true,
      ...boundsOf(from, span),
      ...portion,
    });
    return { type: 'history', history };
  }

  /** Sends the hub the outcome of a read. */
  report(reading: Promise<Reading>, messageOf: (found: Reading) => HubMessage): void {
    const { system } = this.context;
    const done = (found: Reading): void => postToHub(system, messageOf(found));
    reading.then(done, (error: unknown) => {
      if (error instanceof QuorateError && error.code === 'OutOfRange') done({ type: 'compacted' });
      else failIn(system, 'watchHub', 'readHistory')(error);
    });
  }

  /** All events up to this revision were sent to the group. Its watchers go live if they have reached their channel. */
  markSent({ bundle, watchers }: Group, upTo: number): void {
    const published = this.context.channels.of(bundle).settled;
    for (const watcher of watchers) watcher.state = advance(watcher.state, { type: 'caughtUp', upTo, published });
  }

  /** Sends what the read has put into the outbox. Watchers that are still behind read again. */
  finish({ bundle, watchers }: Group): void {
    const { sessions, clock, queue } = this.context;
    sessions.flushOrEnd(bundle.session);
    for (const watcher of watchers) {
      watcher.reading = false;
      watcher.responded_ms = clock.now_ms();
      queue.add(watcher);
    }
  }
}

/** As in etcd, a change is addressed by its revision, `main`, and its position within that revision, `sub`. */
function boundsOf(from: number, span: Span | null): Pick<HistoryRequest, 'sub' | 'before'> {
  if (span === null || span.revision < from) return {};
  if (span.revision > from) return { before: { main: span.revision, sub: 0 } };
  return { sub: span.from, before: span.to === Infinity ? { main: from + 1, sub: 0 } : { main: from, sub: span.to } };
}

/** If the read has stopped inside a revision, the response is a fragment of that revision. */
export function responseOf(group: Group, { revisions, upTo, revision, next_sub }: History): WatchResponse {
  const events = revisions.flatMap((each) => each.events).filter(({ event }) => passesFilters(group.bundle, event));
  const ids = openWatchers(group).map(({ id }) => id);
  const fragment = next_sub > 0;
  const last = fragment ? upTo + 1 : upTo;
  return watchResponse(ids, last, { events, fragment, store_revision: revision > last ? revision : 0 });
}
