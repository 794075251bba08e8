/**
 * Flow control for large answers, per client connection. A NATS server disconnects a client that has more than 64 MiB
 * pending, however fast it reads, and need not slow the publisher down.
 */
import type { Clock } from '../../common/base/clock.js';

const MiB = 1024 * 1024;
/** Unacknowledged bytes from one member to one client. */
const UNREAD_BYTES_MAX = 8 * MiB;
/** The same bound for a client that sends no acknowledgements, and its assumed reading speed. */
const UNKNOWN_BYTES_MAX = 32 * MiB;
const BYTES_PER_MS = (64 * MiB) / 1_000;
/** A client whose first acknowledgement takes longer is stalled, or lacks the permission to send it. */
const FIRST_ACK_MS = 1_000;
/** The rate for such a client: it stays below NATS's limit until a usual request has timed out. */
const SILENT_BYTES_PER_MS = (4 * MiB) / 1_000;

/** Keyed by a name that all answers over one connection share. */
export type Readers = Map<string, Reader>;

/** One client's connection. */
class Reader {
  hasAcknowledged = false;
  /** The number of answers in flight. */
  answers = 0;
  private unread = 0;
  /** When `unread` was last estimated; null if the client acknowledges, so that it is exact. */
  private since_ms: number | null;
  /** The client promised acknowledgements, and the first one is overdue. */
  private silent = false;
  private readonly waiting = new Set<() => void>();

  constructor(
    private readonly clock: Clock,
    acknowledges: boolean,
  ) {
    this.since_ms = acknowledges ? null : clock.now_ms();
  }

  reserve(bytes: number): void {
    this.age();
    this.unread += bytes;
  }

  wake(): void {
    for (const each of [...this.waiting]) each();
  }

  release(bytes: number): void {
    if (this.acknowledges) this.unread = Math.max(0, this.unread - bytes);
    this.wake();
  }

  /** Whether `bytes` may be sent now. A piece larger than the bound is sent alone. */
  hasCapacity(bytes: number): boolean {
    this.age();
    return this.unread === 0 || this.unread + bytes <= this.unread_max;
  }

  /** How long to wait before checking again; `left_ms` is what remains of the request's timeout. */
  waitTime(bytes: number, left_ms: number): number {
    if (this.acknowledges) return this.hasAcknowledged ? left_ms : FIRST_ACK_MS;
    return Math.ceil(Math.min(this.unread + bytes - this.unread_max, this.unread) / this.bytes_per_ms);
  }

  /** Whether `unread` follows acknowledgements rather than an estimate. */
  get acknowledges(): boolean {
    return this.since_ms === null;
  }

  private get unread_max(): number {
    return this.acknowledges || this.silent ? UNREAD_BYTES_MAX : UNKNOWN_BYTES_MAX;
  }

  private get bytes_per_ms(): number {
    return this.silent ? SILENT_BYTES_PER_MS : BYTES_PER_MS;
  }

  /** Resolves with `changed` on any change, or with `late` after `delay_ms`. */
  wait(delay_ms: number): Promise<'changed' | 'late'> {
    return new Promise((resolve) => {
      const end = (how: 'changed' | 'late'): void => {
        this.clock.clearTimeout(timer);
        this.waiting.delete(changed);
        resolve(how);
      };
      const changed = (): void => end('changed');
      const timer = this.clock.setTimeout(() => end('late'), delay_ms);
      this.waiting.add(changed);
    });
  }

  /** The first acknowledgement did not arrive in time. */
  markSilent(): void {
    if (!this.acknowledges) return;
    this.since_ms = this.clock.now_ms();
    this.silent = true;
  }

  /** An acknowledgement has arrived. */
  markAcknowledged(): void {
    this.hasAcknowledged = true;
    if (this.silent) this.since_ms = null;
    this.silent = false;
  }

  /** The estimated time until the client has read everything. */
  get rest_ms(): number {
    this.age();
    return this.acknowledges ? 0 : Math.ceil(this.unread / this.bytes_per_ms);
  }

  private age(): void {
    if (this.since_ms === null) return;
    const now = this.clock.now_ms();
    this.unread = Math.max(0, this.unread - (now - this.since_ms) * this.bytes_per_ms);
    this.since_ms = now;
  }
}

/** One large answer's share of its connection's window. */
export class SendWindow {
  private readonly reader: Reader;
  private readonly deadline_ms: number;
  private sent = 0;
  private read = 0;
  private over = false;

  constructor(
    private readonly readers: Readers,
    private readonly name: string,
    private readonly clock: Clock,
    acknowledges: boolean,
    timeout_ms: number,
  ) {
    this.reader = readers.get(name) ?? new Reader(clock, acknowledges);
    readers.set(name, this.reader);
    this.reader.answers++;
    this.deadline_ms = clock.now_ms() + timeout_ms;
  }

  /** Resolves when `bytes` may be sent; false if the client no longer waits for the answer. */
  async waitForCapacity(bytes: number): Promise<boolean> {
    const { reader } = this;
    while (!this.over) {
      if (reader.hasCapacity(bytes)) return true;
      const left_ms = Math.max(0, this.deadline_ms - this.clock.now_ms());
      if (left_ms === 0 && reader.acknowledges) return false;
      const how = await reader.wait(reader.waitTime(bytes, left_ms));
      if (how === 'late' && !reader.hasAcknowledged) reader.markSilent();
    }
    return false;
  }

  markSent(bytes: number): void {
    this.sent += bytes;
    this.reader.reserve(bytes);
  }

  /** The client has read the first `bytes` of the answer. */
  acknowledge(bytes: number): void {
    this.reader.markAcknowledged();
    this.note(bytes);
  }

  /** The answer was read completely, or the client is gone. */
  end(): void {
    if (this.over) return;
    this.note(this.sent);
    this.over = true;
    this.reader.answers--;
    this.forget();
    this.reader.wake();
  }

  private note(bytes: number): void {
    const more = Math.min(bytes, this.sent) - this.read;
    if (more <= 0 || this.over) return;
    this.read += more;
    this.reader.release(more);
  }

  private forget(): void {
    const { readers, name, reader } = this;
    if (reader.answers > 0 || readers.get(name) !== reader) return;
    if (reader.rest_ms === 0) readers.delete(name);
    else this.clock.setTimeout(() => this.forget(), reader.rest_ms);
  }
}
