/**
 * The connection's records: a call, an attempt that carries several calls, and the queue in which calls wait.
 * connection.ts explains these terms, and the path of a call.
 */
import type { QuorateError } from '../../common/api/errors.js';
import type { RequestId } from '../../common/api/store-types.js';
import type { Principal } from '../../common/api/principal.js';
import type { Answer, Request } from '../../transport/ports/client-api.js';
import type { CallOptions } from '../base-types.js';
import type { Destination } from './destination.js';
import type { Origin } from '../../common/api/origin.js';
import type { RoundTrip } from '../../common/network/round-trip.js';
import type { Backoff } from './send/backoff.js';
import type { ChunkedRequests } from './send/chunked-requests.js';
import type { Upload } from './send/uplink.js';
import type { WaitingCalls } from './send/waiting-calls.js';

export const MiB = 1024 * 1024;

/** Limits on open and in-flight calls. */
export const bounds = {
  /** Bytes of calls that have no outcome yet; beyond, a call is rejected. */
  held_bytes_max: 256 * MiB,
  /** Bytes and calls that are sent and have no response; beyond, calls wait. */
  in_flight_bytes_max: 16 * MiB,
  in_flight_max: 16_384,
  /** Kept free in a message for its headers. */
  headers_bytes: 1024,
} as const;

/** A symbol, so that recipes of either package can pass it with the public options. */
export const UNTIL_OUTCOME = Symbol.for('quorate.untilOutcome');

export interface RequestOptions extends CallOptions {
  /** Once the write may have reached a node, it is resent under its id through an outage of any length. */
  readonly [UNTIL_OUTCOME]?: boolean | undefined;
  /** Whose token goes with the call, read anew for each attempt. The default is the connection's. */
  readonly principal?: Principal | undefined;
  /** The client of an etcd API server for which the call is made. */
  readonly origin?: Origin | undefined;
  /** [safety] A write that is passed on keeps the id that its first client gave it, so a retry is applied once. */
  readonly passedId?: RequestId | undefined;
}

export type Succeeded = Extract<Answer, { readonly ok: true }>;

/** What a call is created from. */
export interface Submission {
  readonly request: Request;
  readonly write: boolean;
  readonly destination: Destination;
  readonly options: RequestOptions | undefined;
  /** The request id of an earlier attempt that did not use this connection. */
  readonly attempted?: RequestId | undefined;
  /** The client makes this small call for itself. Other work depends on it, so `held_bytes_max` does not apply. */
  readonly isInternal?: boolean;
  readonly succeed: (answer: Succeeded) => void;
  readonly fail: (error: QuorateError) => void;
}

export type Submit = (submission: Submission) => Call;

export interface Call {
  /** Identifies the call across attempts. Together with the client's id, it forms a write's request id. */
  readonly number: number;
  /** The request id that is sent in place of the client's id and `number`. */
  readonly passedId?: RequestId | undefined;
  readonly request: Request;
  readonly write: boolean;
  readonly principal: Principal;
  readonly origin?: Origin | undefined;
  /** The number of completed logins when a member first rejected its token, or -1 if none has. */
  loginsBefore: number;
  queue: SendQueue;
  /** Size counted against `bounds`: at least the size on the wire. */
  readonly bytes: number;
  /** The call's timeout. */
  readonly budget_ms: number;
  deadline_ms: number;
  /** See `RequestOptions[UNTIL_OUTCOME]`. */
  readonly untilOutcome: boolean;
  /** When to resend it, if the newest attempt has no response. */
  overdue_ms: number;
  /** [safety] The highest log index seen when this was first sent; the same in every attempt. -1: not sent yet. */
  since: number;
  /** `since` came from a member other than the leader, which may lag. */
  hasNearIndex: boolean;
  /** The newest attempt, while it is under way. */
  attempt: Attempt | null;
  /** The member holds that attempt back for a rate limit. It is not late, and does not count as in flight. */
  isHeld: boolean;
  /** Each attempt doubles the time for which the next may be silent. A lost connection resets the count. */
  attempts: number;
  /** [safety] Attempts that may have reached a node: published, and not known to be undelivered. */
  possibleDeliveries: number;
  /** The last error that did not settle the call. */
  lastError: Error | undefined;
  settled: boolean;
  /** Cleared when settled, so that the result can be collected. */
  succeed: (answer: Succeeded) => void;
  fail: (error: QuorateError) => void;
  /** Stops listening to the caller's abort signal. */
  unhook: (() => void) | undefined;
}

/** One message that carried calls. A late response still counts, even when a newer attempt is under way. */
export interface Attempt {
  readonly queue: SendQueue;
  readonly calls: readonly Call[];
  readonly subject: string;
  /** The highest term that the client knew when it was sent. 0: none. */
  term: number;
  /** The member it was addressed to. */
  readonly member: string | undefined;
  /** The number of completed logins when it was sent, which shows whether its token is the newest. */
  readonly logins: number;
  readonly sent_ms: number;
  /** Its share of the uplink's window. A small message needs none. */
  readonly upload: Upload | undefined;
  /** When the first of its calls is overdue. */
  overdue_ms: number;
  /** Its round trip was added to `queue.roundTrip`. */
  isMeasured: boolean;
  /** The messages that have arrived for it, chunks included. */
  responses: number;
  hasChunkedResponse: boolean;
  /** It has one call, and asks the member for a single response. */
  readonly requestsOneResponse: boolean;
  /** NATS was found to drop all responses after its first (checks/one-response.ts). */
  losesLaterResponses: boolean;
  /** The link has stopped listening for its responses. */
  isEnded: boolean;
  /** One of its calls has failed. The queue backs off once for all of them. */
  failureNoted: boolean;
}

export interface SendQueue {
  readonly destination: Destination;
  readonly waiting: WaitingCalls<Call>;
  readonly backoff: Backoff;
  readonly chunked: ChunkedRequests;
  /** The time to a message's first response. For a write, that includes its commit. */
  readonly roundTrip: RoundTrip;

  /* ---- written by send/send-queue.ts ---- */

  /** Attempts without any response yet. Empty for unbatched calls, which gain nothing by waiting. */
  awaited: readonly Attempt[];

  /* ---- written by send/send.ts ---- */

  /** Calls wait because bulk data fills the uplink's window. */
  isThrottled: boolean;
  /** A timer will send the next message to a far destination, without waiting for the responses to `awaited`. */
  hasGapTimer: boolean;

  /* ---- written by send/primer.ts ---- */

  /** A read that fetches the cluster's id and log index before a write is sent. */
  primer: Call | undefined;
  /** The id and index are being fetched from a nearby member, in place of a primer. */
  awaitsNearIndex: boolean;
}
