/**
 * Sends an *attempt*, one message with its calls, over the link, whole or in chunks. Its bytes count against the
 * connection's *window*: the limit on bytes that are sent but not known to have arrived.
 *
 * A request in chunks begins with an *announcement*, to which the member responds with a subject for the chunks.
 */
import type { LinkMessage } from '../../../transport/ports/link.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { writeOrigins } from '../../../transport/wire/origins.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../../transport/wire/probe.js';
import { encodeGroups } from '../../../transport/wire/write-groups.js';
import type { Attempt } from '../attempt.js';
import { bounds } from '../call.js';
import { announce, type Outgoing, sendLarge, wholeBytes } from './large-request.js';
import { receive, receiveChunk } from '../receive.js';
import type { SendQueue } from './send-queue.js';
import type { ConnectionState } from '../state.js';

/** How long an announcement that was sent ahead stays usable. A member keeps an unused upload subject twice as long. */
const AHEAD_MS_MAX = 5_000;

/** Settles when the attempt will get no more responses. */
export function transmit(
  state: ConnectionState,
  attempt: Attempt,
  body: Uint8Array,
  token: string,
  timeout_ms: number,
): Promise<void> {
  const { link, uplink } = state;
  const { queue, subject, upload, calls } = attempt;
  const free_bytes = wholeBytes(link) - body.length;
  const request = { subject, body, headers: requestHeaders(state, attempt, token, free_bytes, timeout_ms) };
  const isInChunks = body.length > wholeBytes(link) || (calls.length === 1 && uplink.prefersChunks(body.length));
  if (upload === undefined || !isInChunks) return sendLast(state, attempt, request, timeout_ms);
  queue.chunked.begin(upload);
  const announced = takeAnnounced(state, attempt, body.length);
  // The response to an earlier announcement does not show this attempt's round trip.
  if (announced !== undefined) attempt.skipRoundTrip();
  return sendLarge(link, request, timeout_ms, {
    upload,
    announced,
    rejected: (message) => receive(state, attempt, message),
    isWanted: () => calls.some((call) => !call.settled),
    progressed: () => {
      attempt.measureRoundTrip(state.clock.now_ms());
      attempt.progressed(state.clock.now_ms());
      announceNext(state, queue, request);
    },
    send: (last) => {
      queue.chunked.noteLastChunk(upload);
      state.wake();
      return sendLast(state, attempt, last, timeout_ms);
    },
  });
}

/** Announces the next large request while the current request is sent, so that the network is not idle between them. */
function announceNext(
  { link, uplink, log, clock }: Pick<ConnectionState, 'link' | 'uplink' | 'log' | 'clock'>,
  queue: SendQueue,
  current: Outgoing,
): void {
  if (queue.chunked.announcement !== undefined || queue.destination.type !== 'leader') return;
  const next = queue.waiting.all.find((call) => !call.settled && uplink.prefersChunks(call.bytes));
  if (next === undefined) return;
  const bytes = next.bytes + bounds.headers_bytes;
  const response = announce(link, current, bytes, AHEAD_MS_MAX);
  queue.chunked.noteAnnounced({ number: next.number, response, bytes, term: log.term, sent_ms: clock.now_ms() });
  // It may never be used.
  response.catch(() => undefined);
}

/** The response to the announcement that was sent ahead, if that was for this attempt and is still valid. */
function takeAnnounced(
  { log, clock }: Pick<ConnectionState, 'log' | 'clock'>,
  { queue, calls }: Attempt,
  bytes: number,
): Promise<LinkMessage> | undefined {
  const ahead = queue.chunked.announcement;
  queue.chunked.forgetAnnouncement();
  if (ahead?.term !== log.term || ahead.number !== calls[0]?.number || ahead.bytes < bytes) return undefined;
  return clock.now_ms() - ahead.sent_ms < AHEAD_MS_MAX ? ahead.response : undefined;
}

/**
 * Sends the message that gets the responses: the whole request, or its last chunk. A probe sent after it shows when the
 * message has arrived, which frees its share of the window. No probe is sent while most of the window is free.
 */
function sendLast(state: ConnectionState, attempt: Attempt, last: Outgoing, timeout_ms: number): Promise<void> {
  const { link, uplink } = state;
  const { upload } = attempt;
  const flight = upload?.sent(last.body.length);
  const isProbed = flight !== undefined && flight.queued_bytes >= uplink.window.chunk_bytes;
  // A small message behind a large message that has almost arrived would make the network look too fast.
  const showsRate = isProbed && flight.bytes >= flight.queued_bytes / 4;
  const arrived = (): void => {
    if (showsRate) upload?.acknowledged(flight);
    upload?.end();
  };
  const onResponse = (message: LinkMessage) => {
    arrived();
    return receive(state, attempt, message);
  };
  const onChunk = (): void => {
    arrived();
    receiveChunk(state, attempt);
  };
  const responses = link.requestMany(last.subject, last.body, last.headers, timeout_ms, onResponse, onChunk);
  // If the probe fails, the attempt's response or failure frees the window.
  if (isProbed) link.request(attempt.subject, PROBE_BODY, PROBE_HEADERS, timeout_ms).then(arrived, () => undefined);
  return responses;
}

function requestHeaders(
  { identity, unordered }: Pick<ConnectionState, 'identity' | 'unordered'>,
  { requestsOneResponse, calls }: Attempt,
  token: string,
  free_bytes: number,
  timeout_ms: number,
): ReadonlyMap<string, string> {
  const fields = new Map<string, string>([
    [headerNames.timeoutMs, String(timeout_ms)],
    [headerNames.pieces, 'yes'],
    [headerNames.marksDeclines, 'yes'],
    // If the client acknowledges responses, the member splits them into small chunks.
    [requestsOneResponse ? headerNames.oneResponse : headerNames.acknowledges, 'yes'],
  ]);
  identity.addTo(fields);
  if (unordered) fields.set(headerNames.unordered, 'yes');
  if (token !== '') fields.set(headerNames.token, token);
  const origins = writeOrigins(calls, free_bytes);
  if (origins !== '') fields.set(headerNames.origins, origins);
  const groups = encodeGroups(calls, free_bytes - origins.length);
  if (groups !== '') fields.set(headerNames.groups, groups);
  return fields;
}
