/**
 * Finds out why an answer is late. A request that reached a member just before its process ended gets no "no
 * responders", but a probe that is sent a little later does, or is answered by the next leader.
 */
import { NUL } from '../../machines/common/base/bytes.js';
import type { Header } from '../../machines/common/api/store-types.js';
import type { Request } from '../../transport/ports/client-api.js';
import { LinkError } from '../../transport/ports/link.js';
import { decodeBatchAnswers, encodeBatch } from '../../transport/wire/batch.js';
import { decodeAnswer, encodeRequest, headerNames } from '../../transport/wire/codec.js';
import { rangeRequest } from '../convert/requests.js';
import type { Attempt } from './call.js';
import { mayProbe, repeatAttempt, repeatSentTo } from './receive.js';
import { type ConnectionState, noteTerm } from './state.js';

const LATE_MS = 10;
const PAUSE_MAX_MS = 100;
/** A probe without an answer for this long casts doubt on the NATS server. */
const PROBE_TIMEOUT_MS = 250;
/** Behind more than this, a probe and a ping may both be late merely because the network is slow. */
const SUSPECT_BYTES_MAX = 256 * 1024;

/** Every version answers it from memory, and it needs no right: only its header matters. */
const HEADER_READ: Request = {
  op: 'kv.range',
  body: rangeRequest(NUL, { limit: 1, keysOnly: true, serializable: true }),
};

/** Returns a check to run periodically while calls are open. All late calls on a subject share its probes. */
export function lateAnswerCheck(state: ConnectionState): (now_ms: number) => void {
  const probed_ms = new Map<string, number>();
  return (now_ms) => {
    for (const attempt of state.attempts.values()) {
      const waited_ms = now_ms - attempt.sent_ms;
      if (waited_ms < LATE_MS || !mayProbe(attempt)) continue;
      if (isOfEarlierTerm(state, attempt)) repeatAttempt(state, attempt);
      else if (now_ms - (probed_ms.get(attempt.subject) ?? -Infinity) >= pauseAfter(waited_ms)) {
        probed_ms.set(attempt.subject, now_ms);
        void probe(state, attempt, now_ms);
      }
    }
  };
}

/** Without a term to compare, the first that is seen counts: otherwise every slow first call would be repeated. */
const isOfEarlierTerm = ({ term }: ConnectionState, attempt: Attempt): boolean => (attempt.term ||= term) < term;

function repeatOfEarlierTerms(state: ConnectionState): void {
  for (const attempt of state.attempts.values())
    if (mayProbe(attempt) && isOfEarlierTerm(state, attempt)) repeatAttempt(state, attempt);
}

/** The check itself runs every 10 ms, so a pause is counted a little short. */
const pauseAfter = (waited_ms: number): number => Math.min(PAUSE_MAX_MS - LATE_MS, waited_ms / 4);

async function probe(state: ConnectionState, { subject, queue }: Attempt, sent_ms: number): Promise<void> {
  const { link, clusterHeader } = state;
  const batched = queue.destination.type !== 'single';
  const body = batched
    ? encodeBatch({ client: state.client, requests: [{ number: 0, since: 0, request: HEADER_READ }] }, 'msgpack')
    : encodeRequest(HEADER_READ, 'msgpack');
  const headers = new Map<string, string>([[headerNames.timeoutMs, String(PROBE_TIMEOUT_MS)]]);
  if (clusterHeader !== '') headers.set(headerNames.clusterId, clusterHeader);
  try {
    const header = headerIn((await link.request(subject, body, headers, PROBE_TIMEOUT_MS)).body, batched);
    if (header === undefined || header.cluster_id !== (state.clusterId ?? header.cluster_id)) return;
    noteTerm(state, header);
    repeatOfEarlierTerms(state);
  } catch (error) {
    // A refusal, or an answer that cannot be decoded, says nothing about the late calls.
    if (!(error instanceof LinkError)) return;
    if (error.reason === 'noResponders') repeatSentTo(state, subject, sent_ms);
    if (error.reason === 'timeout' && state.in_flight_bytes <= SUSPECT_BYTES_MAX) link.suspect?.();
  }
}

function headerIn(body: Uint8Array, batched: boolean): Header | undefined {
  const answer = batched
    ? decodeBatchAnswers(body, () => 'kv.range').answers[0]?.answer
    : decodeAnswer('kv.range', body);
  return answer?.ok ? answer.header : undefined;
}
