/** Sends the responses of one Watch stream in order: small ones at once, a large revision as the client reads it. */
import type { Clock } from '../../../common/base/clock.js';
import { QuorateError } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import type { TakeTurn } from '../../../common/base/time-slices.js';
import type { Message } from '../schema.js';
import type { Streaming } from '../service-types.js';
import { asQuorateError } from '../status-codes.js';
import type { WatchMemory } from './watch-memory.js';
import { type EncodedResponse, encodeResponse } from './watch-responses.js';

/** What the Watch streams of a server share. */
export interface WatchServer {
  readonly clock: Clock;
  readonly turn: TakeTurn;
  readonly memory: WatchMemory;
}

/** Below this size, events are copied into each response. From this size on, responses share the bytes. */
const SHARED_BYTES_MIN = 64 * 1024;

const STALLED = 'quorate: watch stream closed: the client stopped reading, and other watchers need the memory';

export class WatchSender {
  /** The client has stopped reading, or has a large revision to read. */
  full = false;
  /** Bytes queued since `full` became true. */
  unsent_bytes = 0;
  /** A large revision and the responses behind it. Each step writes, and yields whether the stream accepts more. */
  private readonly queue: (() => Iterable<boolean>)[] = [];
  private wake: (() => void) | null = null;
  private isClosed = false;

  /** `relieved` is called when `full` has become false. */
  constructor(
    private readonly server: WatchServer,
    private readonly streaming: Streaming,
    private readonly relieved: () => void,
  ) {}

  get isBusy(): boolean {
    return this.queue.length > 0;
  }

  send(message: Message): void {
    this.write(() => [this.streaming.send(message)], 0);
  }

  sendEvents(response: EncodedResponse): void {
    this.write(() => this.stepsOf(response), encodedSize(response));
  }

  /** `sent` is not called if the stream closes first. */
  sendLarge(responses: readonly EncodedResponse[], sent: () => void): void {
    const isFirst = !this.isBusy;
    this.full = true;
    for (const response of responses) {
      this.unsent_bytes += encodedSize(response);
      this.queue.push(() => this.stepsOf(response));
    }
    this.queue.push(() => {
      sent();
      return [];
    });
    if (isFirst) this.sendQueue().catch((error: unknown) => this.streaming.end(asQuorateError(error)));
  }

  drained(): void {
    if (this.isBusy) return this.wake?.();
    this.full = false;
    this.unsent_bytes = 0;
    this.relieved();
  }

  close(): void {
    this.isClosed = true;
    this.queue.length = 0;
    this.wake?.();
  }

  private stepsOf(response: EncodedResponse): Iterable<boolean> {
    const { head, items } = response;
    const isSmall = items.length === 1 && encodedSize(response) < SHARED_BYTES_MIN;
    if (isSmall) return [this.streaming.send(encodeResponse(head, items[0]))];
    return this.streaming.sendInSteps(encodeResponse(head), items);
  }

  private write(steps: () => Iterable<boolean>, bytes: number): void {
    if (this.isBusy) this.queue.push(steps);
    else for (const takesMore of steps()) if (!takesMore) this.full = true;
    if (this.full) this.unsent_bytes += bytes;
  }

  /** Pauses incoming requests while it sends, so that their responses cannot pile up. */
  private async sendQueue(): Promise<void> {
    this.streaming.pause();
    await this.server.turn();
    for (let [steps] = this.queue; steps !== undefined; [steps] = this.queue) {
      for (const takesMore of steps()) {
        if (!takesMore && !this.isClosed) await this.awaitDrained();
        await this.server.turn();
        if (this.isClosed) return;
      }
      this.queue.shift();
    }
    if (this.isClosed) return;
    this.drained();
    this.streaming.resume();
  }

  private async awaitDrained(): Promise<void> {
    const { clock, memory } = this.server;
    const check = (): void => {
      if (memory.waiting.size > 0) this.streaming.end(new QuorateError('Unavailable', STALLED));
      else timer = clock.setTimeout(check, limits.etcd_api_watch_stall_ms);
    };
    let timer = clock.setTimeout(check, limits.etcd_api_watch_stall_ms);
    await new Promise<void>((resolve) => (this.wake = resolve));
    clock.clearTimeout(timer);
    this.wake = null;
  }
}

const encodedSize = ({ items }: EncodedResponse): number => items.reduce((sum, { length }) => sum + length, 0);
