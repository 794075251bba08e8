/**
 * Follows the timelines in the headers that a client receives. Within one timeline the history cannot go back, so a
 * reconnect needs no check. At another timeline, the client asks once whether the furthest position that it has seen
 * is still part of the history.
 */
import type { Header } from '../../common/api/store-types.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import type { Position, Verdict } from '../../common/operations/timeline.js';
import { forgetHistory } from './lost-history.js';
import type { ConnectionState, SeenHistory } from './state.js';
import { isFinal, judgePosition } from './timeline-check.js';

/** The pause after a check that got no answer. */
const RETRY_MS = 500;
/** Members that lag show earlier timelines. One that is forgotten costs another check. */
const EARLIER_MAX = 16;

/** Changes whenever the revisions that the client has seen lose their meaning. */
export const historyNumber = ({ replacements, expiries }: ConnectionState): number => replacements + expiries;

/** A property survives a copy or proxy of a client, and both packages find it under the same symbol. */
const HISTORY = Symbol.for('quorate.history');

export function keepHistoryOf(client: object, state: ConnectionState): void {
  Object.assign(client, { [HISTORY]: () => historyNumber(state) });
}

/** The `historyNumber` of a client's connection. */
export const historyOf = (client: object): number => (client as { [HISTORY]?: () => number })[HISTORY]?.() ?? 0;

/** Records a header. Returns false, and begins a check, unless it is known to continue what the client has seen. */
export function continuesHistory(state: ConnectionState, { timeline = 0, revision }: Header): boolean {
  // A client inside a member ends with that member.
  if (state.own !== undefined) return true;
  const { history } = state;
  const { furthest } = history;
  if (history.failed_ms > -Infinity) doubtHistory(state);
  if (timeline === furthest.timeline || (furthest.timeline === 0 && revision >= furthest.revision)) {
    furthest.timeline = timeline;
    furthest.revision = Math.max(furthest.revision, revision);
    return true;
  }
  if (history.earlier.has(timeline) && (timeline === 0 || revision <= furthest.revision)) return true;
  if (revision > (history.unchecked?.revision ?? -1)) history.unchecked = { timeline, revision };
  doubtHistory(state);
  return false;
}

/** Begins a check, unless one is under way or has just failed. Also called when a member seems to be behind. */
export function doubtHistory(state: ConnectionState): void {
  const { history, clock } = state;
  if (state.own !== undefined || history.furthest.revision === 0) return;
  if (history.check !== null || clock.now_ms() < history.failed_ms + RETRY_MS) return;
  history.check = check(state, history).finally(() => {
    history.check = null;
  });
}

/**
 * A replica that is cut off cannot answer a check, and its watchers must go on. A later check may end them.
 * [safety] The replica may have been reset, and have copied another history. So events pass only if its last
 * heartbeat, `beat`, vouches for what the client has seen. A replica of 0.4.0 or earlier cannot, and is trusted.
 */
export function goesOnUnchecked(state: ConnectionState, message: WatchMessage, beat: WatchMessage | null): boolean {
  if (state.replica === undefined || beat?.heartbeat?.leader !== false) return false;
  if (message.responses.every(({ events }) => events.length === 0)) return true;
  const { positions } = beat.heartbeat;
  const isOfCopy = message.header.timeline === beat.header.timeline;
  if (positions === undefined) return isOfCopy;
  const has = ({ timeline, revision }: Position | Header): boolean =>
    positions.some((each) => each.timeline === timeline && each.revision >= revision);
  return has(state.history.furthest) && (isOfCopy || has(message.header));
}

async function check(state: ConnectionState, history: SeenHistory): Promise<void> {
  const position = { ...history.furthest };
  let verdict: Verdict = 'valid';
  try {
    verdict = await judgePosition(state, position);
    history.failed_ms = -Infinity;
  } catch (error) {
    // Where no member can be asked, the client goes on unchecked.
    if (!isFinal(error)) {
      history.failed_ms = state.clock.now_ms();
      return;
    }
  }
  if (state.history !== history) return;
  if (verdict === 'lost') return forgetHistory(state, lossOf(position));
  if (verdict === 'compacted') state.expiries++;
  acceptUnchecked(history);
}

export const lossOf = ({ revision }: Position): string =>
  `the cluster's history went back: it has lost what was seen at revision ${revision}`;

function acceptUnchecked(history: SeenHistory): void {
  const { furthest, earlier, unchecked } = history;
  if (unchecked === null) return;
  history.unchecked = null;
  if (earlier.size >= EARLIER_MAX) earlier.clear();
  if (unchecked.timeline === 0 || unchecked.revision < furthest.revision) {
    earlier.add(unchecked.timeline);
    return;
  }
  if (furthest.timeline !== 0) earlier.add(furthest.timeline);
  Object.assign(furthest, unchecked);
}
