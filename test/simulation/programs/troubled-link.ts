/**
 * A program's own connection, on which single messages are lost, repeated and held up. Its requests, its responses and
 * its watch events each have their own lane, so what a program reads and what it watches are stale in different ways.
 */
import type { Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import type { MemoryNetwork } from '../../../transport/memory/network.js';
import { LinkError, type LinkMessage } from '../../../transport/ports/link.js';
import { replace } from '../../model/replace.js';
import { clients } from '../engine/client-api.js';
import type { Cluster } from '../engine/cluster.js';

export interface Trouble {
  /** The longest usual delay. It changes no order. */
  readonly delay_ms: number;
  /** How often a message is lost, comes a second time, or is overtaken because it takes up to `late_ms`. */
  readonly lose: number;
  readonly repeat: number;
  readonly late: number;
  readonly late_ms: number;
}

export const noTrouble: Trouble = { delay_ms: 2, lose: 0, repeat: 0, late: 0, late_ms: 0 };

const DETOUR_MS = 1_500;

/** One kind of message in one direction. */
class Lane {
  trouble = noTrouble;
  /** How many messages were lost or overtaken. */
  mishaps = 0;
  #lastArrival_ms = 0;
  #detourEnd_ms = 0;

  constructor(
    private readonly world: Cluster['world'],
    private readonly chance: Chance,
  ) {}

  /** Nothing arrives for this long. Then everything does, in order. */
  stall(while_ms: number): void {
    this.#lastArrival_ms = Math.max(this.#lastArrival_ms, this.world.now_ms() + while_ms);
  }

  /** What is sent for this long is overtaken by what follows, as if a server that the client has left had it. */
  detour(while_ms: number): void {
    this.#detourEnd_ms = this.world.now_ms() + while_ms;
  }

  carry(arrive: () => void, willRepeat?: () => void): void {
    const { world, chance } = this;
    if (world.now_ms() < this.#detourEnd_ms) {
      this.mishaps++;
      return void world.after(this.#detourEnd_ms - world.now_ms() + chance.below(0, DETOUR_MS), arrive);
    }
    const { delay_ms, lose, repeat, late, late_ms } = this.trouble;
    const isRepeated = chance.happens(repeat);
    const isLate = chance.happens(late);
    const isLost = chance.happens(lose);
    if (isRepeated) willRepeat?.();
    if (isRepeated || isLate) this.#carryApart(chance.fraction() * late_ms, arrive);
    if (isLate || isLost) return void this.mishaps++;
    // A microsecond apart, so that rounding changes no order.
    this.#lastArrival_ms = Math.max(this.#lastArrival_ms + 0.001, world.now_ms() + chance.fraction() * delay_ms);
    world.after(this.#lastArrival_ms - world.now_ms(), arrive);
  }

  /** Such a copy may also overtake the messages that a stall holds up. */
  #carryApart(delay_ms: number, arrive: () => void): void {
    if (this.world.now_ms() + delay_ms < this.#lastArrival_ms) this.mishaps++;
    this.world.after(delay_ms, arrive);
  }
}

export class TroubledLink extends MemoryLink {
  readonly lanes: Readonly<Record<'requests' | 'responses' | 'events', Lane>>;
  /** Called once, when the next request has left. */
  afterNextRequest: (() => void) | undefined;
  readonly #process: Incarnation;
  readonly #streams = new Set<string>();
  /** The bodies of the requests that arrive twice. */
  readonly #repeated: WeakSet<Uint8Array>;
  #isOpeningStream = false;
  #isDown = false;
  /** Counts the connections. What is on its way is lost with its connection. */
  #connection = 0;

  constructor({ world, switchboard }: Cluster, process: Incarnation, chance: Chance) {
    const repeated = new WeakSet<Uint8Array>();
    super(fenced(switchboard, process, repeated), process.clock, clients);
    this.#repeated = repeated;
    this.#process = process;
    const lane = (): Lane => new Lane(world, chance);
    this.lanes = { requests: lane(), responses: lane(), events: lane() };
  }

  override get connected(): boolean {
    return super.connected && !this.#isDown;
  }

  /** The connection to NATS breaks, and is back after a while. */
  disconnect(while_ms: number): void {
    this.#process.reach(() => {
      this.#isDown = true;
      this.#connection++;
      this.rejectAll(this.offlineError());
      this.#process.reachAfter(while_ms, () => (this.#isDown = false));
    });
  }

  override stream(...given: Parameters<MemoryLink['stream']>): ReturnType<MemoryLink['stream']> {
    this.#isOpeningStream = true;
    const stream = super.stream(...given);
    this.#isOpeningStream = false;
    return stream;
  }

  override publish(...given: Parameters<MemoryLink['publish']>): boolean {
    if (!this.connected) return false;
    this.#sendLater(() => super.publish(...given));
    return true;
  }

  protected override offlineError(): LinkError {
    return super.connected ? new LinkError('disconnected', 'the connection was lost') : super.offlineError();
  }

  protected override send(token: string, message: LinkMessage): undefined {
    if (this.#isOpeningStream) this.#streams.add(token);
    this.#sendLater(
      () => super.send(token, message),
      () => this.#repeated.add(message.body),
    );
    const after = this.afterNextRequest;
    this.afterNextRequest = undefined;
    after?.();
    return undefined;
  }

  protected override receive(token: string, read: (subject: string) => LinkMessage): boolean {
    const lane = this.#streams.has(token) ? this.lanes.events : this.lanes.responses;
    lane.carry(() => this.#process.reach(() => super.receive(token, read)));
    return this.#process.state !== 'over' && this.isOpen(token);
  }

  #sendLater(send: () => unknown, willRepeat?: () => void): void {
    if (this.#process.state === 'over') return;
    const connection = this.#connection;
    this.lanes.requests.carry(() => {
      if (connection === this.#connection) send();
    }, willRepeat);
  }
}

/**
 * "No responders" passes no lane, but must not reach a process that is paused or gone. In NATS it proves that nobody
 * gets the request, so a request that arrives twice never has that answer.
 */
const fenced = (switchboard: MemoryNetwork, process: Incarnation, repeated: WeakSet<Uint8Array>): MemoryNetwork =>
  replace(switchboard, {
    request: (from, request) => switchboard.request(from, request) || repeated.has(request.body),
    schedule: (message, deliver) =>
      switchboard.schedule(message, message.from === 'server' ? () => process.reach(deliver) : deliver),
  });
