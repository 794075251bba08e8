/**
 * Sends the answers to one *batch*, a message with several numbered requests. Answers of one event-loop turn share
 * messages, large ones follow separately (large-responses.ts), and the last message is marked `done`.
 *
 * An answer is *ready* while it waits for its message, and *paced* if it must also wait until the link has room. An
 * answer that cannot be sent is *shortened*, to an error or to its header alone. A *notice* is a message without
 * answers, which tells the client that requests are still being worked on.
 */
import type { QuorateError } from '../../common/api/errors.js';
import { isLarge, rowsOf, resultBytes } from '../ports/message-size.js';
import { type Outbound, SMALL_BYTES, whyHeldBack } from './responses.js';
import type { RequestMessage } from './types.js';
import { answerTooLarge, type LargeAnswer, wholeBytes } from './large-responses.js';
import { failure, reportRejected } from './failure.js';
import { claimedClientOf, takesPieces } from './headers.js';
import { type Operation, withoutResult } from '../ports/client-api.js';
import { type BatchAnswer, encodeBatchAnswers, encodeNotice, lateBatchAnswer } from '../wire/batch.js';
import { type Encoding, headerNames, NO_HEADERS, shortened } from '../wire/codec.js';
import { BULK_BYTES_MIN, PIECE_BYTES_MIN } from '../wire/piece-headers.js';

/** At this many answers or bytes, a message is sent early, so that the client can start decoding. */
const ANSWERS_PER_MESSAGE = 256;
const BYTES_PER_MESSAGE = 96 * 1024;
/**
 * The share of a message that keys and values may fill; the rest is for field names. A message that still comes out too
 * large is encoded again in halves.
 */
const FILLED = 0.6;
/** Answers that wait for the link share a message up to this size, because each message needs a session. */
const PACED_BYTES = 512 * 1024;
/** An answer with fewer bytes of keys and values never waits for the link. */
const LIGHT_BYTES = 512;

const isLight = ({ answer }: BatchAnswer): boolean => resultBytes(answer) < LIGHT_BYTES;

const totalBytes = (answers: readonly BatchAnswer[]): number =>
  answers.reduce((sum, { answer }) => sum + resultBytes(answer), 0);

export class BatchResponses {
  private ready: BatchAnswer[] = [];
  private ready_bytes = 0;
  /** Answers of this turn that have to wait for the link. */
  private readonly paced: BatchAnswer[] = [];
  private scheduled = false;
  /** Large answers that are not completely sent yet. */
  private in_flight = 0;
  private readonly getsOneResponse: boolean;
  private sentDone = false;
  private readonly held: number[] = [];
  /** The numbers of the requests whose answers have been sent. */
  private readonly answered: number[] = [];

  constructor(
    private readonly message: RequestMessage,
    private readonly encoding: Encoding,
    /** The number of answers that are still to come. */
    private left: number,
    private readonly operations: ReadonlyMap<number, Operation>,
    private readonly outbound: Outbound,
  ) {
    this.getsOneResponse = message.header(headerNames.oneResponse) === 'yes';
  }

  add(answer: BatchAnswer): void {
    this.left -= 1;
    const bytes = resultBytes(answer.answer);
    if (isLarge(answer.answer, bytes) || 'truncated' in answer.answer) this.addLarge(answer, bytes);
    else {
      const bytes_max = Math.min(BYTES_PER_MESSAGE, FILLED * this.outbound.maxPayload());
      if (this.ready.length > 0 && this.ready_bytes + bytes > bytes_max) this.sendReady(false);
      this.ready.push(answer);
      this.ready_bytes += bytes;
    }
    this.sendSoon();
  }

  /** Sends a small answer at once in a message of its own, through `message`. */
  addAlone(answer: BatchAnswer, message: RequestMessage): void {
    if (this.ready.length > 0) this.sendReady(false);
    this.left -= 1;
    this.ready.push(answer);
    this.sendReady(this.isLast(), message);
  }

  /** Announces that a request will take long, so that the client neither waits for it nor sends it again. */
  hold(number: number): void {
    if (this.getsOneResponse) return;
    this.held.push(number);
    if (this.held.length > 1) return;
    this.outbound.clock.soon(() => {
      if (this.left > 0) this.message.reply(encodeNotice({ held: this.held.splice(0) }, this.encoding), NO_HEADERS);
    });
  }

  /** Sends a progress notice. Waiting pays off if only this member can serve the request, or if a retry is costly. */
  reportProgress(isSlow: boolean, isBusy: boolean): void {
    const { term, body } = this.message;
    const isWorthWaiting = term !== null || body.length >= PIECE_BYTES_MIN || isBusy;
    if (this.in_flight === 0 && !(isSlow && isWorthWaiting)) return;
    const answered = new Set(this.answered);
    const open = [...this.operations.keys()].filter((number) => !answered.has(number));
    // `held` stops a client's probes. So it is set only while large answers are being sent.
    const notice = isSlow && this.in_flight > 0 ? { open, held: open } : { open };
    this.message.reply(encodeNotice(notice, this.encoding), NO_HEADERS);
  }

  /** Ends an empty batch. */
  end(): void {
    this.sendReady(true);
  }

  private sendSoon(): void {
    if (this.ready.length === 0) return;
    if (this.left === 0 || this.ready.length >= ANSWERS_PER_MESSAGE) return this.sendReady(this.isLast());
    if (this.scheduled) return;
    this.scheduled = true;
    this.outbound.clock.soon(() => {
      this.scheduled = false;
      // Everything may have been sent before the turn ended.
      if (this.ready.length > 0) this.sendReady(this.isLast());
    });
  }

  /** Whether the next message is the batch's last. */
  private isLast(): boolean {
    return this.left === 0 && this.in_flight === 0 && this.paced.length === 0;
  }

  /** Queues the heavier of the ready answers if they have to wait for the link. */
  private paceReady(): void {
    const heavy = this.ready.filter((each) => !isLight(each));
    const goAtOnce = this.outbound.large.admitUnpaced(this.message, { bytes: totalBytes(heavy), pairs: 0 });
    if (goAtOnce) return;
    this.ready = this.ready.filter(isLight);
    if (this.paced.length === 0) this.outbound.clock.soon(() => this.sendPaced());
    this.paced.push(...heavy);
    if (totalBytes(this.paced) >= PACED_BYTES) this.sendPaced();
  }

  private sendPaced(): void {
    if (this.paced.length === 0) return;
    const answers = this.paced.splice(0);
    const bodies = this.encodeSound(answers, false);
    for (const body of bodies)
      this.sendEncoded(body === bodies.at(-1) ? answers.map(({ number }) => number) : [], body);
  }

  private sendEncoded(numbers: readonly number[], body: Uint8Array): void {
    this.sendLarge(numbers, { body, weight: body.length, pairs: 0, refuse: () => undefined });
  }

  private sendReady(isLast: boolean, message = this.message): void {
    if (this.ready_bytes >= BULK_BYTES_MIN) this.paceReady();
    this.ready_bytes = 0;
    const done = isLast && this.isLast();
    if (this.ready.length === 0 && !done) return;
    if (done) this.outbound.notices.delete(this);
    else for (const { number } of this.ready) this.answered.push(number);
    const bodies = this.encodeSound(this.ready, done);
    this.ready = [];
    this.sentDone ||= done;
    let inPieces = false;
    for (const body of bodies) {
      inPieces ||= body.length > wholeBytes(this.message, this.outbound.maxPayload());
      // The message marked `done` must not overtake the others.
      if (inPieces) this.sendEncoded([], body);
      else message.reply(body, NO_HEADERS);
    }
  }

  /** Encodes the answers. If one of them cannot be encoded, only that answer becomes an error. */
  private encodeSound(answers: readonly BatchAnswer[], done: boolean): readonly Uint8Array[] {
    try {
      return this.encodeReady(answers, done);
    } catch {
      const sound = answers.map((each) => {
        try {
          this.encode([each], done);
          return each;
        } catch (error) {
          return this.shorten(each, failure(this.outbound.handlers, error));
        }
      });
      return this.encodeReady(sound, done);
    }
  }

  /** If the answers cannot all be sent, the large ones are shortened and the small ones are sent unchanged. */
  private encodeReady(answers: readonly BatchAnswer[], done: boolean): readonly Uint8Array[] {
    const whole = this.encode(answers, done);
    const reason = whyHeldBack(whole, this.outbound);
    if (reason === null) return whole;
    const small = answers.map((each) => (resultBytes(each.answer) > SMALL_BYTES ? this.shorten(each, reason) : each));
    return this.encode(small, done);
  }

  private encode(answers: readonly BatchAnswer[], done: boolean): readonly Uint8Array[] {
    const bytes_max = wholeBytes(this.message, this.outbound.maxPayload());
    const whenTooLarge = takesPieces(this.message)
      ? undefined
      : (given: BatchAnswer) => this.shorten(given, answerTooLarge(this.message, this.outbound.maxPayload()));
    return encodeBatchAnswers(answers, done, this.encoding, bytes_max, whenTooLarge);
  }

  private shorten({ number, answer }: BatchAnswer, reason: QuorateError): BatchAnswer {
    const op = this.operations.get(number) ?? 'kv.range';
    reportRejected(this.outbound, op, reason, { origin: claimedClientOf(this.message) });
    return { number, answer: shortened(answer, op, reason) };
  }

  /* ---- large answers, which do not delay the others ------------------------------------------------------------- */

  private addLarge({ number, answer }: BatchAnswer, weight: number): void {
    const without = { number, answer: withoutResult(answer) };
    const isTruncated = 'truncated' in answer;
    const done = (): boolean => {
      this.sentDone = this.left === 0 && this.in_flight === 1 && this.ready.length + this.paced.length === 0;
      return this.sentDone;
    };
    this.sendLarge([number], {
      body: lateBatchAnswer({ number, answer }, done),
      weight,
      pairs: rowsOf(answer),
      isTruncated,
      refuse: (reason) => {
        this.sentDone = false;
        const short = this.shorten(without, reason);
        if (short.answer.ok && !isTruncated) this.addLarge(short, 0);
        else this.ready.push(short);
      },
    });
  }

  private sendLarge(
    numbers: readonly number[],
    answer: Pick<LargeAnswer, 'body' | 'weight' | 'pairs' | 'isTruncated' | 'refuse'>,
  ): void {
    const { message, encoding } = this;
    const ended = () => {
      this.in_flight -= 1;
      this.answered.push(...numbers);
      if (this.isLast()) this.outbound.notices.delete(this);
      if (this.isLast() && !this.sentDone) this.sendReady(true);
      else this.sendSoon();
    };
    this.in_flight += 1;
    this.outbound.large.send({ ...answer, message, encoding, ended });
  }
}
