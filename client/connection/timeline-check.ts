/**
 * Asks the cluster whether a *position*, a revision with the timeline it was seen in, is still part of its history. The
 * answer is the *verdict*. timelines.ts explains why a history can go back.
 *
 * The ordinary way is a `kv.timeline` request. But NATS may pass on only a client's watch subjects, and drop its other
 * requests silently. So a client that watches also asks the same question on the watch subject. The first verdict
 * counts.
 */
import { defaultRange } from '../../common/api/default-requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { NUL } from '../../common/base/bytes.js';
import { orTimeout } from '../../common/base/clock.js';
import type { Position } from '../../common/operations/timeline.js';
import type { Request, Result } from '../../transport/ports/client-api.js';
import { clusterSubject } from '../../transport/subjects.js';
import { decodeAnswer } from '../../transport/wire/codec.js';
import { PROBE_BODY, timelineProbe } from '../../transport/wire/probe.js';
import type { Succeeded } from './call.js';
import { subjectPrefixOf, TO_LEADER } from './destination.js';
import { isWithdrawn } from './errors.js';
import type { ConnectionState } from './state.js';
import { submit } from './submit.js';
import type { Finding } from './timelines.js';
import { isFinal, pause } from './wait.js';

/** The timeout of the ordinary request. On a slow network, its response may wait behind a whole window of events. */
const CHECK_MS = 40_000;
/** The pause before each question on the watch subject. Most checks are over by then. */
const ASK_AFTER_MS = 250;
const ASK_TIMEOUT_MS = 5_000;
/** NATS may have given a question to a frozen member, so the next waits only this long for its answer. */
const ASK_AGAIN_MS = 250;

/** A read for its header alone. It replaces `kv.timeline` where there are no timelines. */
const REVISION_READ: Request = { op: 'kv.range', body: { ...defaultRange(NUL), keys_only: true, limit: 1 } };

type AskParts = Pick<ConnectionState, 'link' | 'identity' | 'history' | 'cluster' | 'replica'>;

/** Asks linearizably. Without timelines, only a lower revision shows that the history went back. */
export async function judgePosition(state: ConnectionState, position: Position): Promise<Finding> {
  const seenIndex = state.log.index;
  const answer = await firstAnswer(state, position);
  // Only the result of a write can be truncated.
  const { result } = answer as { result: Result };
  if (result.op !== 'kv.timeline') return answer.header.revision < position.revision ? 'lost' : 'valid';
  // The log may have lost only entries without a revision, such as grants. A replica's log indexes are not in order.
  const { verdict } = result.body;
  const isShorter = state.replica === undefined && answer.header.raft_index < seenIndex;
  if (!isShorter) return verdict;
  return verdict === 'valid' ? 'shorter' : 'lost';
}

/** Races the ordinary request against the questions on the watch subject. */
async function firstAnswer(state: ConnectionState, position: Position): Promise<Succeeded> {
  const loser = new AbortController();
  try {
    return await Promise.race([
      requestVerdict(state, position, loser.signal),
      keepAsking(state, position, loser.signal),
    ]);
  } finally {
    loser.abort();
  }
}

async function requestVerdict(state: ConnectionState, position: Position, signal: AbortSignal): Promise<Succeeded> {
  if (position.timeline === 0) return read(state, REVISION_READ, signal);
  try {
    return await read(state, { op: 'kv.timeline', body: position }, signal);
  } catch (error) {
    if (!(isFinal(error) || isWithdrawn(error)) || signal.aborted) throw error;
    // NATS has denied the subject.
    return (await askOnWatchSubject(state, position)) ?? read(state, REVISION_READ, signal);
  }
}

async function keepAsking(
  parts: AskParts & Pick<ConnectionState, 'clock'>,
  position: Position,
  signal: AbortSignal,
): Promise<Succeeded> {
  const verdict = Promise.withResolvers<Succeeded>();
  for (;;) {
    await pause(parts.clock, ASK_AFTER_MS, signal, 'background');
    const asking = askOnWatchSubject(parts, position).then((answer) => {
      if (answer !== null) verdict.resolve(answer);
    });
    const answer = await orTimeout(parts.clock, ASK_AGAIN_MS, Promise.race([verdict.promise, asking]));
    if (answer) return answer;
  }
}

/** Null if no verdict arrives. */
async function askOnWatchSubject(parts: AskParts, position: Position): Promise<Succeeded | null> {
  const { history, identity, link } = parts;
  if (!history.isWatched) return null;
  const subject = clusterSubject(subjectPrefixOf(parts, { type: 'anyMember' }), 'watch.create');
  const headers = timelineProbe(position);
  identity.addTo(headers);
  try {
    const { body } = await link.request(subject, PROBE_BODY, headers, ASK_TIMEOUT_MS);
    const answer = decodeAnswer('kv.timeline', body);
    return answer.ok ? answer : null;
  } catch {
    return null;
  }
}

const read = (state: ConnectionState, request: Request, signal: AbortSignal): Promise<Succeeded> =>
  new Promise((succeed, fail) => {
    submit(state, {
      request,
      write: false,
      isInternal: true,
      destination: state.queues.permitted(request.op, TO_LEADER),
      options: { principal: ANONYMOUS, timeoutMs: CHECK_MS, signal },
      succeed,
      fail,
    });
  });
