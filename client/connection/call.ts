/**
 * A *call* is one request of the program, from its submission until it is *settled* with a result or an error. It may
 * be sent several times, and each message that carries it is an *attempt*. This class holds what the client remembers
 * between attempts, above all whether a write may have been applied. connection.ts describes a call's path.
 */
import type { QuorateError } from '../../common/api/errors.js';
import type { Origin } from '../../common/api/origin.js';
import type { Principal } from '../../common/api/principal.js';
import type { RequestId } from '../../common/api/store-types.js';
import { invariant } from '../../common/base/invariant.js';
import type { Answer, Request } from '../../transport/ports/client-api.js';
import type { CallOptions } from '../base-types.js';
import { HIDDEN, type HiddenOptions } from '../hidden.js';
import type { Destination } from './destination.js';
import { isForeign } from './errors.js';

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

export interface RequestOptions extends CallOptions, HiddenOptions {
  /** The principal whose token is sent, read again for each attempt. The default is the connection's principal. */
  readonly principal?: Principal | undefined;
  /** The client of an etcd API server for which the call is made. */
  readonly origin?: Origin | undefined;
  /** [safety] A write that is passed on keeps the id that its first client gave it, so a retry is applied once. */
  readonly passedId?: RequestId | undefined;
  /** Called when a member reports that it holds the call back, as for a rate limit. */
  readonly onHeld?: (() => void) | undefined;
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

/** What the connection gives a new call. */
interface Terms {
  readonly number: number;
  readonly principal: Principal;
  readonly bytes: number;
  readonly budget_ms: number;
  readonly now_ms: number;
}

/** The connection's open calls (open-calls.ts). */
interface Owner {
  readonly inFlight: { add(bytes: number): void; remove(bytes: number): void };
  remove(call: Call): void;
}

export class Call {
  /** Identifies the call across attempts. Together with the client's id, it forms a write's request id. */
  readonly number: number;
  /** The request id that is sent in place of the client's id and `number`. */
  readonly passedId: RequestId | undefined;
  readonly request: Request;
  readonly write: boolean;
  readonly principal: Principal;
  readonly origin: Origin | undefined;
  /** Size counted against `bounds`: at least the size on the wire. */
  readonly bytes: number;
  /** The call's timeout. */
  readonly budget_ms: number;
  readonly isInternal: boolean;
  /** The number of its `WriteGroup`. */
  readonly group: number | undefined;

  readonly #owner: Owner;
  /** Null once settled, so that the result can be collected. */
  #caller: Submission | null;
  #unhook: (() => void) | undefined;
  #destination: Destination;
  #deadline_ms: number;
  #since: number;
  #hasNearIndex = false;
  #possibleDeliveries: number;
  #sends = 0;
  #doublings = 0;
  #loginsBefore = -1;
  #lastError: Error | undefined;
  /** The newest attempt, while it is under way. */
  #attempt: object | null = null;
  #overdue_ms = Infinity;
  #isInFlight = false;

  constructor(submission: Submission, terms: Terms, owner: Owner) {
    const { options, attempted } = submission;
    this.number = terms.number;
    this.passedId = options?.passedId;
    this.request = submission.request;
    this.write = submission.write;
    this.isInternal = submission.isInternal === true;
    this.principal = terms.principal;
    this.origin = options?.origin;
    this.bytes = terms.bytes;
    this.budget_ms = terms.budget_ms;
    const group = options?.[HIDDEN]?.group;
    if (group !== undefined) group.number ??= terms.number;
    this.group = group?.number;
    this.#owner = owner;
    this.#caller = submission;
    this.#destination = submission.destination;
    this.#deadline_ms = terms.now_ms + terms.budget_ms;
    this.#since = (this.passedId ?? attempted)?.since ?? -1;
    this.#possibleDeliveries = attempted === undefined ? 0 : 1;
  }

  get settled(): boolean {
    return this.#caller === null;
  }

  get destination(): Destination {
    return this.#destination;
  }

  get deadline_ms(): number {
    return this.#deadline_ms;
  }

  /** When to resend the call if its newest attempt has no response. */
  get overdue_ms(): number {
    return this.#overdue_ms;
  }

  /** [safety] The highest log index seen when this was first sent; the same in every attempt. -1: none yet. */
  get since(): number {
    return this.#since;
  }

  /** `since` came from a member other than the leader, which may lag. */
  get hasNearIndex(): boolean {
    return this.#hasNearIndex;
  }

  /** [safety] Attempts that may have reached a node: published, and not known to be undelivered. */
  get possibleDeliveries(): number {
    return this.#possibleDeliveries;
  }

  /** How often it has been sent. */
  get sends(): number {
    return this.#sends;
  }

  /** How often the next attempt's timeout is doubled: once for each attempt since `resetTimeout`. */
  get doublings(): number {
    return this.#doublings;
  }

  /** The number of completed logins when a member first rejected its token, or -1 if none has. */
  get loginsBefore(): number {
    return this.#loginsBefore;
  }

  /** The last error that did not settle the call. */
  get lastError(): Error | undefined {
    return this.#lastError;
  }

  /** Once the write may have reached a node, it is resent under its id through an outage of any length. */
  get untilOutcome(): boolean {
    return this.write && this.#caller?.options?.[HIDDEN]?.awaitsOutcome?.() === true;
  }

  /** Neither its deadline nor the lack of a leader ends this call. */
  get awaitsOutcome(): boolean {
    return this.untilOutcome && this.#possibleDeliveries > 0 && !isForeign(this.#lastError);
  }

  /** It is in no attempt. */
  get isQueued(): boolean {
    return this.#attempt === null;
  }

  /** The member holds its newest attempt back, as for a rate limit. It is not late, and does not count as in flight. */
  get isHeld(): boolean {
    return this.#attempt !== null && !this.#isInFlight;
  }

  /** Whether this is its newest attempt, and still under way. */
  isIn(attempt: object): boolean {
    return this.#attempt === attempt;
  }

  /** Sets `since`, unless the call has one. */
  useIndex(index: number, source: 'seen' | 'nearMember'): void {
    if (this.#since >= 0) return;
    this.#since = index;
    this.#hasNearIndex = source === 'nearMember';
  }

  /** [safety] Only a write that was certainly not applied may get a later `since`. */
  forgetIndex(): void {
    invariant(this.#possibleDeliveries === 0, 'a write that may have been applied keeps its request id', this.number);
    this.#since = -1;
    this.#hasNearIndex = false;
  }

  /** [safety] From here on the call may have been applied, unless every attempt turns out to be undelivered. */
  sent(attempt: object, overdue_ms: number): void {
    invariant(this.#attempt === null, 'a call leaves one attempt before it joins the next', this.number);
    this.#attempt = attempt;
    this.#overdue_ms = overdue_ms;
    this.#sends++;
    this.#doublings++;
    this.#possibleDeliveries++;
    this.#isInFlight = true;
    this.#owner.inFlight.add(this.bytes);
  }

  /** One of the call's attempts has certainly had no effect. */
  notDelivered(): void {
    this.#possibleDeliveries--;
  }

  /** The call's attempt has made progress, so the call is not overdue before this time. */
  progressed(until_ms: number): void {
    this.#overdue_ms = Math.max(this.#overdue_ms, until_ms);
  }

  held(until_ms: number): void {
    this.progressed(until_ms);
    this.#leaveWindow();
    this.#caller?.options?.onHeld?.();
  }

  noteError(error: Error): void {
    this.#lastError = error;
  }

  noteRejectedToken(logins: number): void {
    if (this.#loginsBefore < 0) this.#loginsBefore = logins;
  }

  /** The next attempt gets the timeout of a first attempt, or half of that. */
  resetTimeout(to: 'first' | 'half'): void {
    this.#doublings = to === 'first' ? 0 : -1;
  }

  /** Leaves its attempt, to be sent again. */
  requeued(destination: Destination): void {
    this.#leaveAttempt();
    this.#destination = destination;
  }

  /** Whether its time is up. A call that must learn its outcome gets a new deadline instead. */
  checkDeadline(now_ms: number): 'expired' | 'open' {
    if (this.#deadline_ms > now_ms) return 'open';
    if (!this.awaitsOutcome) return 'expired';
    this.#deadline_ms = now_ms + this.budget_ms;
    return 'open';
  }

  /** `unhook` stops listening to the caller's abort signal. */
  onSettled(unhook: () => void): void {
    this.#unhook = unhook;
  }

  succeed(answer: Succeeded): void {
    this.#settle()?.succeed(answer);
  }

  /** Ends the call now, so that it leaves the window and is not resent. Its caller learns the outcome later. */
  succeedUnless(objection: Promise<QuorateError | undefined>, answer: Succeeded): void {
    const caller = this.#settle();
    void objection.then((error) => (error === undefined ? caller?.succeed(answer) : caller?.fail(error)));
  }

  fail(error: QuorateError): void {
    this.#settle()?.fail(error);
  }

  /** Returns the caller, or null if the call was settled before. */
  #settle(): Submission | null {
    const caller = this.#caller;
    if (caller === null) return null;
    this.#caller = null;
    this.#leaveAttempt();
    this.#unhook?.();
    this.#owner.remove(this);
    return caller;
  }

  #leaveAttempt(): void {
    this.#leaveWindow();
    this.#attempt = null;
  }

  #leaveWindow(): void {
    if (this.#isInFlight) this.#owner.inFlight.remove(this.bytes);
    this.#isInFlight = false;
  }
}
