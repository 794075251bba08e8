/**
 * Two NATS servers that dial each other within a round trip each drop the other's connection as a duplicate. Both try
 * again a second later, with too little jitter for a long link, so they can collide for minutes. To end that, the node
 * whose name sorts later stops dialling the other for a while.
 */
import type { Clock } from '../../common/base/clock.js';

/** Twice this is NATS's pause before it dials again. */
const STEP_MS = 500;
/** Long enough for the other server to open all its connections. */
const YIELD_MS = 10_000;

interface Peers {
  /** Whether that node has greeted lately, which shows that a route works. */
  isHeard(name: string): boolean;
  requestGreetings(): void;
  /** `yieldedTo` has changed. */
  changed(): void;
}

export class Collisions {
  readonly #phases = new Map<string, 'checking' | 'yielding'>();

  constructor(
    private readonly self: string,
    private readonly clock: Pick<Clock, 'setTimeout'>,
    private readonly peers: Peers,
  ) {}

  /** The names of the nodes that are not to be dialled now. */
  get yieldedTo(): readonly string[] {
    return [...this.#phases].filter(([, phase]) => phase === 'yielding').map(([name]) => name);
  }

  /** The server has dropped a duplicate route to that node. Usually the other route stays. */
  async noteDuplicate(name: string): Promise<void> {
    const { peers } = this;
    if (name >= this.self || this.#phases.has(name) || peers.isHeard(name)) return;
    this.#phases.set(name, 'checking');
    await this.#pause(STEP_MS);
    peers.requestGreetings();
    await this.#pause(STEP_MS);
    if (!peers.isHeard(name)) {
      this.#phases.set(name, 'yielding');
      peers.changed();
      await this.#pause(YIELD_MS);
    }
    this.#phases.delete(name);
    peers.changed();
  }

  #pause(delay_ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimeout(resolve, delay_ms));
  }
}
