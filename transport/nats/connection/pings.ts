/** The pings of one login. They show whether its server is silent, and how far away it is. */
import type { Clock } from '../../../common/base/clock.js';
import type { RoundTrip } from '../../../common/network/round-trip.js';
import { STAGGER_MS } from '../dial/attempts.js';
import type { Login } from '../dial/login.js';
import { silenceOf } from '../dial/start-tls.js';

const ROUND_TRIP_MS_MAX = 1_000;
/** The shortest of this many round trips counts. With fewer, a busy process might have delayed all of them. */
const SAMPLES_MAX = 24;
/** After this many waits, about two seconds, other input excuses no pong: the server may send, but not hear. */
const EXCUSED_WAITS_MAX = 8;

export class Pings {
  #samples_ms: number[] = [];
  /** Set while a ping is watched. */
  #timer: unknown;
  /** How often the watched ping has outlasted its wait. */
  #waits = 0;

  /** The round trip of `dials` is used until a pong has arrived. */
  constructor(
    private readonly login: Login,
    private readonly clock: Clock,
    private readonly dials: Pick<RoundTrip, 'least_ms'>,
    private readonly report: (event: 'late' | 'pong') => void,
  ) {}

  get least_ms(): number {
    return this.#samples_ms.length === 0 ? this.dials.least_ms : Math.min(...this.#samples_ms);
  }

  get isOverdue(): boolean {
    return this.#waits >= EXCUSED_WAITS_MAX;
  }

  async ping(): Promise<void> {
    const sent_ms = this.clock.now_ms();
    await this.login.nats.flush();
    this.#samples_ms = [...this.#samples_ms.slice(1 - SAMPLES_MAX), this.clock.now_ms() - sent_ms];
  }

  /** The first pong confirms the subscriptions. It gets more time, because many connections may log in together. */
  confirm(): void {
    this.#watch(2 * STAGGER_MS, true);
  }

  /** Does nothing while a ping is watched. */
  suspect(): void {
    if (this.#timer === undefined) this.#watch(STAGGER_MS, false);
  }

  stop(): void {
    this.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#waits = 0;
  }

  /** At first, a ping is late only if nothing at all arrives: in a busy process, the pong waits behind other input. */
  #watch(patience_ms: number, isFirst: boolean): void {
    const { clock, login } = this;
    let isAwaited = isFirst;
    const wait = (): void => {
      const isSilent = silenceOf(login.socket);
      const judge = (): void => {
        if (this.#timer !== timer) return;
        wait();
        this.#waits++;
        if (!isSilent() && !this.isOverdue) return;
        isAwaited = true;
        this.report('late');
      };
      // After a stall, the timer runs before the input is read.
      const timer = clock.setTimeout(() => clock.soon(judge), patience_ms + Math.min(ROUND_TRIP_MS_MAX, this.least_ms));
      this.#timer = timer;
    };
    const answered = (): void => {
      const isWatched = this.#timer !== undefined;
      this.stop();
      if (isWatched && isAwaited) this.report('pong');
    };
    wait();
    this.ping().then(answered, () => this.stop());
  }
}
