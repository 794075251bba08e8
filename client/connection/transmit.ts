/** Puts an attempt on the link, whole or in pieces, and counts it against the connection's window. */
import type { LinkMessage } from '../../transport/ports/link.js';
import { headerNames } from '../../transport/wire/codec.js';
import { writeOrigins } from '../../transport/wire/origins.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../transport/wire/probe.js';
import type { Attempt, SendQueue } from './call.js';
import { announce, type Outgoing, sendLarge, wholeBytes } from './large-request.js';
import { postponeResend, receive, receivePart } from './receive.js';
import { measure } from './send-queue.js';
import { bounds, type ConnectionState } from './state.js';

/** A member keeps an unused session for twice as long. */
const AHEAD_MS_MAX = 5_000;

/** Settles when the attempt will get no more answers. */
export function transmit(
  state: ConnectionState,
  attempt: Attempt,
  body: Uint8Array,
  token: string,
  timeout_ms: number,
): Promise<void> {
  const { link, uplink } = state;
  const { queue, subject, upload, calls } = attempt;
  const origins = writeOrigins(calls, wholeBytes(link) - body.length);
  const request = { subject, body, headers: headers(state, attempt, token, origins, timeout_ms) };
  const isInPieces = body.length > wholeBytes(link) || (calls.length === 1 && uplink.prefersPieces(body.length));
  if (upload === undefined || !isInPieces) return sendLast(state, attempt, request, timeout_ms);
  queue.inPieces = attempt;
  const announced = takeAnnounced(state, attempt, body.length);
  attempt.isMeasured = announced !== undefined;
  return sendLarge(link, request, timeout_ms, {
    upload,
    announced,
    refused: (message) => receive(state, attempt, message),
    goesOn: () => calls.some((call) => !call.settled),
    progressed: () => {
      measure(attempt, state.clock.now_ms());
      postponeResend(state, attempt);
      announceNext(state, queue, request);
    },
    send: (last) => {
      if (queue.inPieces === attempt) queue.inPieces = undefined;
      state.wake();
      return sendLast(state, attempt, last, timeout_ms);
    },
  });
}

/** Announces the next large request while this one is sent, so that the link is not idle between them. */
function announceNext({ link, uplink, term, clock }: ConnectionState, queue: SendQueue, current: Outgoing): void {
  if (queue.ahead !== undefined || queue.destination.type !== 'leader') return;
  const next = queue.waiting.find((call) => !call.settled && uplink.prefersPieces(call.bytes));
  if (next === undefined) return;
  const bytes = next.bytes + bounds.headers_bytes;
  const answer = announce(link, current, bytes, AHEAD_MS_MAX);
  queue.ahead = { number: next.number, answer, bytes, term, sent_ms: clock.now_ms() };
  // It may never be used.
  answer.catch(() => undefined);
}

function takeAnnounced(
  state: ConnectionState,
  { queue, calls }: Attempt,
  bytes: number,
): Promise<LinkMessage> | undefined {
  const { ahead } = queue;
  queue.ahead = undefined;
  if (ahead?.term !== state.term || ahead.number !== calls[0]?.number || ahead.bytes < bytes) return undefined;
  return state.clock.now_ms() - ahead.sent_ms < AHEAD_MS_MAX ? ahead.answer : undefined;
}

/** Sends the message to which the answers come. While most of the window is free, it is not worth a probe. */
function sendLast(state: ConnectionState, attempt: Attempt, last: Outgoing, timeout_ms: number): Promise<void> {
  const { link, uplink } = state;
  const { upload } = attempt;
  const flight = upload?.sent(last.body.length);
  const isProbed = flight !== undefined && flight.queued_bytes >= uplink.window.chunk_bytes;
  // A small message behind a large one that has almost arrived would make the link look too fast.
  const showsRate = isProbed && flight.bytes >= flight.queued_bytes / 4;
  const arrived = (): void => {
    if (showsRate) upload?.acknowledged(flight);
    upload?.end();
  };
  const onAnswer = (message: LinkMessage) => {
    arrived();
    return receive(state, attempt, message);
  };
  const onPart = (): void => {
    arrived();
    receivePart(state, attempt);
  };
  const answers = link.requestMany(last.subject, last.body, last.headers, timeout_ms, onAnswer, onPart);
  // If the probe fails, the attempt's own answer or failure frees the window.
  if (isProbed) link.request(attempt.subject, PROBE_BODY, PROBE_HEADERS, timeout_ms).then(arrived, () => undefined);
  return answers;
}

function headers(
  state: ConnectionState,
  { requestsOneResponse }: Attempt,
  token: string,
  origins: string,
  timeout_ms: number,
): ReadonlyMap<string, string> {
  const fields = new Map<string, string>([
    [headerNames.timeoutMs, String(timeout_ms)],
    [headerNames.pieces, 'yes'],
    // A member cuts the responses that are acknowledged into small pieces.
    [requestsOneResponse ? headerNames.oneResponse : headerNames.acknowledges, 'yes'],
  ]);
  if (state.clusterHeader !== '') fields.set(headerNames.clusterId, state.clusterHeader);
  if (state.unordered) fields.set(headerNames.unordered, 'yes');
  if (token !== '') fields.set(headerNames.token, token);
  if (origins !== '') fields.set(headerNames.origins, origins);
  return fields;
}
