/** Passes a request's body to its handler, and keeps what arrives while the handler has paused. */
import type { Budget } from './budget.js';
import { Code, EMPTY } from './frames.js';
import { GrowingBuffer } from './growing-buffer.js';
import { type ReceiveWindows, StreamWindow } from './receive-window.js';
import type { StreamHandler } from './types.js';

export interface BodyHost {
  readonly windows: ReceiveWindows;
  readonly unfinished: Budget;
  defer(work: () => void): void;
}

interface BodyOwner {
  readonly id: number;
  /** Null once the handler needs no more of the body. */
  readonly handler: StreamHandler | null;
  fail(code: number): void;
}

export class RequestBody {
  /** The client has sent END_STREAM. */
  isComplete = false;
  private isFinishReported = false;
  private isPaused = false;
  /** `catchUp` is due; until then nothing may overtake the backlog. */
  private isResuming = false;
  private received_bytes = 0;
  private handler_bytes = 0;
  private backlog_bytes = 0;
  private putBack: Buffer | null = null;
  private backlog: GrowingBuffer | null = null;
  private readonly window: StreamWindow;

  constructor(
    private readonly host: BodyHost,
    private readonly owner: BodyOwner,
    private readonly contentLength: number | null,
  ) {
    this.window = new StreamWindow(owner.id);
  }

  /** The handler holds part of the request, and is waiting for the client to send the rest. */
  get awaitsClient(): boolean {
    return this.handler_bytes > 0 && !this.isComplete && !this.isPaused && !this.window.awaitsGrant;
  }

  /** `frame_bytes` includes padding. */
  receive(chunk: Buffer, frame_bytes: number, isLast: boolean): void {
    if (this.isComplete) return this.owner.fail(Code.STREAM_CLOSED);
    const fitsWindow = this.host.windows.consume(this.window, frame_bytes);
    if (!fitsWindow) return this.owner.fail(Code.FLOW_CONTROL_ERROR);
    this.isComplete = isLast;
    this.received_bytes += chunk.length;
    const missing = this.contentLength === null ? 0 : this.contentLength - this.received_bytes;
    if (missing < 0 || (isLast && missing > 0)) return this.owner.fail(Code.PROTOCOL_ERROR);
    if (this.owner.handler === null) return;
    if (!this.isPaused && !this.isResuming) return this.deliver(chunk);
    this.backlog ??= new GrowingBuffer();
    this.backlog.append(chunk);
    this.countBacklog();
  }

  pause(putBack: Buffer = EMPTY): void {
    this.isPaused = true;
    if (putBack.length > 0) this.putBack = putBack;
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.catchUpLater();
  }

  hold(bytes: number): boolean {
    const fits = this.host.unfinished.take(bytes - this.handler_bytes);
    if (fits) this.handler_bytes = bytes;
    return fits;
  }

  expect(bytes: number): void {
    if (!this.isComplete) this.host.windows.expect(this.window, bytes - (this.backlog?.length ?? 0));
  }

  discard(): void {
    this.host.windows.settle(this.window);
    this.host.unfinished.add(0 - this.handler_bytes - this.backlog_bytes);
    this.handler_bytes = 0;
    this.backlog_bytes = 0;
    this.putBack = null;
    this.backlog = null;
  }

  private catchUpLater(): void {
    if (!this.isResuming) this.host.defer(() => this.catchUp());
    this.isResuming = true;
  }

  private catchUp(): void {
    this.isResuming = false;
    if (this.isPaused) return;
    const chunk = this.putBack ?? this.backlog?.bytes ?? EMPTY;
    if (this.putBack === null) this.backlog = null;
    this.putBack = null;
    this.deliver(chunk);
  }

  private deliver(chunk: Buffer): void {
    if (chunk.length > 0) this.owner.handler?.received(chunk, this.isComplete && this.backlog === null);
    this.countBacklog();
    const { handler } = this.owner;
    if (handler === null || this.isPaused || this.isResuming) return;
    if (this.backlog !== null) return this.catchUpLater();
    if (!this.isComplete) return this.host.windows.reopen(this.window);
    if (this.isFinishReported) return;
    this.isFinishReported = true;
    handler.finished();
  }

  private countBacklog(): void {
    const bytes = (this.putBack?.buffer.byteLength ?? 0) + (this.backlog?.capacity ?? 0);
    const fits = this.host.unfinished.take(bytes - this.backlog_bytes);
    if (fits) this.backlog_bytes = bytes;
    // [safety] Not REFUSED_STREAM: the handler may have acted on earlier messages.
    else this.owner.fail(Code.ENHANCE_YOUR_CALM);
  }
}
