/** The calls that have no outcome yet, and the window that limits how many of them are in flight. */
import { QuorateError } from '../../common/api/errors.js';
import type { RequestId } from '../../common/api/store-types.js';
import { invariant } from '../../common/base/invariant.js';
import { TransientMap } from '../../common/base/transient-map.js';
import { type Attempt, bounds, type Call, MiB, type Succeeded } from './call.js';
import { awaitsOutcome } from './retry-policy.js';

const ignore = (): void => undefined;

export class OpenCalls {
  /** [safety] 128 random bits: no other process, and no earlier run of this one, has the same request ids. */
  readonly clientId: Uint8Array;
  readonly #inFlight: InFlightWindow;
  readonly #wake: () => void;
  readonly #byNumber = new TransientMap<number, Call>();
  #lastNumber = 0;
  /** The size of all open calls. */
  #held_bytes = 0;
  #writes = 0;
  /** No call has an earlier deadline. */
  #earliest_ms = Infinity;

  constructor(clientId: Uint8Array, inFlight: InFlightWindow, wake: () => void) {
    this.clientId = clientId;
    this.#inFlight = inFlight;
    this.#wake = wake;
  }

  get size(): number {
    return this.#byNumber.size;
  }

  get hasWrites(): boolean {
    return this.#writes > 0;
  }

  /** The number that the next call gets. */
  get nextNumber(): number {
    return this.#lastNumber + 1;
  }

  get(number: number): Call | undefined {
    return this.#byNumber.get(number);
  }

  values(): Iterable<Call> {
    return this.#byNumber.values();
  }

  takeNumber(): number {
    this.#lastNumber++;
    return this.#lastNumber;
  }

  /** The id for a write that is first attempted elsewhere than over this connection. */
  newRequestId(since: number): RequestId {
    return { client: this.clientId, number: this.takeNumber(), since };
  }

  /** Throws if the client would hold too many bytes with this call. */
  requireCapacity(call: Call): void {
    if (this.#held_bytes + call.bytes <= bounds.held_bytes_max || this.size === 0) return;
    const held = `${this.size} calls are pending, at the limit of ${bounds.held_bytes_max / MiB} MiB`;
    throw new QuorateError('ResourceExhausted', `quorate: client: ${held}; await some before making more`);
  }

  add(call: Call): void {
    this.#byNumber.set(call.number, call);
    this.#held_bytes += call.bytes;
    if (call.write) this.#writes++;
    this.#earliest_ms = Math.min(this.#earliest_ms, call.deadline_ms);
  }

  succeed(call: Call, answer: Succeeded): void {
    this.#remove(call);
    call.succeed(answer);
    call.succeed = ignore;
    call.fail = ignore;
  }

  fail(call: Call, error: QuorateError): void {
    this.#remove(call);
    call.fail(error);
  }

  /** Fails the calls whose deadline has passed. A call that must learn its outcome gets a new deadline instead. */
  failExpired(now_ms: number, errorFor: (call: Call) => QuorateError): void {
    if (this.#earliest_ms > now_ms) return;
    this.#earliest_ms = Infinity;
    for (const call of this.values()) {
      if (call.deadline_ms <= now_ms && awaitsOutcome(call)) call.deadline_ms = now_ms + call.budget_ms;
      if (call.deadline_ms > now_ms) this.#earliest_ms = Math.min(this.#earliest_ms, call.deadline_ms);
      else this.fail(call, errorFor(call));
    }
  }

  #remove(call: Call): void {
    call.settled = true;
    this.#inFlight.remove(call);
    this.#byNumber.delete(call.number);
    this.#held_bytes -= call.bytes;
    if (call.write) this.#writes--;
    call.unhook?.();
    if (this.#inFlight.isFull) this.#wake();
  }
}

/** Counts the calls that are sent and have no response. It alone sets `Call.attempt` and `Call.isHeld`. */
export class InFlightWindow {
  #count = 0;
  #bytes = 0;
  #isFull = false;

  /** A call has found no space since `reopen`. All later calls wait too, so that they keep their order. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Called before each pass over the waiting calls. */
  reopen(): void {
    this.#isFull = false;
  }

  /** Whether `call` may be sent behind a batch of this many calls and bytes, which is not added yet. */
  admits(call: Call, batch_count: number, batch_bytes: number): boolean {
    const count = this.#count + batch_count;
    const bytes = this.#bytes + batch_bytes + call.bytes;
    // A call that is alone may have any size.
    if (count > 0 && (count >= bounds.in_flight_max || bytes > bounds.in_flight_bytes_max)) this.#isFull = true;
    return !this.#isFull;
  }

  add(call: Call, attempt: Attempt): void {
    invariant(call.attempt === null, 'a call leaves one attempt before it joins the next', call.number);
    call.attempt = attempt;
    call.isHeld = false;
    this.#count++;
    this.#bytes += call.bytes;
  }

  /** Frees the call's share of the window, though the call stays in its attempt. */
  markHeld(call: Call): void {
    if (call.isHeld) return;
    call.isHeld = true;
    this.#count--;
    this.#bytes -= call.bytes;
    invariant(this.#count >= 0, 'only a call in flight frees a share of the window', call.number);
  }

  /** Takes the call out of its attempt, if it is in one. */
  remove(call: Call): void {
    if (call.attempt === null) return;
    // Frees its share, unless that was done when the member held it back.
    this.markHeld(call);
    call.attempt = null;
  }
}
