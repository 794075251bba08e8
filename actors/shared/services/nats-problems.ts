/** Logs a node's problems with NATS for all its connections together, and remembers which operations NATS rejects. */
import type { Clock } from '../../../common/base/clock.js';
import type { LogCode } from '../../../common/log-codes.js';
import { natsServerName } from '../../../common/text/nats-server.js';
import type { LinkMeters, PeerMeters, Refused } from '../../../transport/ports/peers.js';
import type { Logger, NodePorts } from '../ports.js';
import { createLogThrottle, type LogThrottle } from '../logging/log-throttle.js';

/** A rejected dial or subscription is retried within four seconds, so an ongoing rejection is never this old. */
const REFUSAL_KEPT_MS = 10_000;
const REFUSALS_MAX = 16;
/** A connection that stays silent for this long counts as unreachable, even if no dial has failed. */
const SILENT_MAX_MS = 3_000;

const ADD_ACCOUNT =
  "add the account and its users to that server's configuration, and reload it; " +
  'if its clients or new nodes then get no response, restart that server';

type Link = LinkMeters['link'];
type Connections = Pick<NodePorts['peers'], 'natsServer'> & { readonly meters: Pick<PeerMeters, 'links'> };

export class NatsProblems {
  /** The silent connections, and since when. A connection is silent while its own test messages do not come back. */
  readonly #silent = new Map<Link, number>();
  /** The last silence that has ended. */
  #endedSilence = { from_ms: -Infinity, to_ms: -Infinity };
  /** When the logged outage began; null if there is none. */
  #unreachable_ms: number | null = null;
  /** The server that last worked, and the reconnects until then. */
  #server: { readonly name: string; readonly reconnects: number; readonly at_ms: number } | undefined;
  readonly #refusals = new Map<string, { readonly reason: string; readonly at_ms: number }>();
  readonly #refusalLog: LogThrottle;
  readonly #slowLog: LogThrottle;
  readonly #accountLog: LogThrottle<{ readonly server: string; readonly reason: string }>;

  constructor(
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {
    const throttled = (code: LogCode, what: string): LogThrottle =>
      createLogThrottle(clock, (reason, times) => logger.warn(what, { code, reason, ...(times > 1 && { times }) }));
    this.#refusalLog = throttled('nats-refused', 'NATS refused an operation');
    this.#slowLog = throttled('nats-slow-consumer', 'NATS has dropped a slow connection');
    this.#accountLog = createLogThrottle(clock, (fields) =>
      logger.warn("a NATS server may lack this node's account", {
        code: 'nats-account-missing',
        ...fields,
        do: ADD_ACCOUNT,
      }),
    );
  }

  /** Takes a connection's report. Reports of the same `kind` are counted together. */
  readonly refused: Refused = (kind, reason, problem) => {
    if (problem === 'unreachable') return this.#beginOutage(reason);
    if (problem === 'slow') return this.#slowLog.note(kind, reason);
    if (problem === 'account') return this.#accountLog.note(kind, { server: kind, reason });
    this.#refusalLog.note(kind, reason);
    if (!this.#refusals.has(kind) && this.refusals().length >= REFUSALS_MAX) return;
    this.#refusals.set(kind, { reason, at_ms: this.clock.now_ms() });
  };

  linkChanged(link: Link, state: 'silent' | 'heard'): void {
    const now_ms = this.clock.now_ms();
    const since_ms = this.#silent.get(link) ?? now_ms;
    if (state === 'silent') {
      this.#silent.set(link, since_ms);
      return;
    }
    this.#endedSilence = this.lastSilence();
    this.#silent.delete(link);
    if (this.#unreachable_ms === null) {
      this.logger.info('NATS connection recovered', {
        code: 'recovered',
        ends: 'nats-unreachable',
        subcode: 'link-recovered',
        link,
        silent_ms: Math.round(now_ms - since_ms),
      });
    } else if (this.#silent.size === 0) {
      const after_ms = Math.round(now_ms - this.#unreachable_ms);
      this.logger.info('NATS is reachable again', { code: 'recovered', ends: 'nats-unreachable', after_ms });
      this.#unreachable_ms = null;
    }
    if (this.#silent.size === 0) this.#refusals.clear();
  }

  tick(): void {
    this.#refusalLog.tick();
    this.#slowLog.tick();
    this.#accountLog.tick();
    if (this.#silent.size === 0 || this.refusals().length > 0) return;
    const silent_ms = this.clock.now_ms() - Math.min(...this.#silent.values());
    if (silent_ms >= SILENT_MAX_MS) this.#beginOutage('this node is not receiving its own test messages');
  }

  /** Called at intervals. Logs which server was lost, even if another one took its place at once. */
  noteServer({ natsServer, meters }: Connections): void {
    if (!natsServer || this.#silent.size > 0) return;
    const before = this.#server;
    const name = natsServerName(natsServer);
    const reconnects = meters.links.find(({ link }) => link === 'control')?.reconnects ?? 0;
    this.#server = { name, reconnects, at_ms: this.clock.now_ms() };
    if (before === undefined) return;
    // The connection has left a silent server by itself, which does not count as a reconnect.
    const hasFled = name !== before.name && this.#endedSilence.to_ms >= before.at_ms;
    if (reconnects === before.reconnects && !hasFled) return;
    this.logger.info('reconnected to NATS', { code: 'nats-reconnected', server: before.name, to: name });
  }

  /** The last period in which a connection was silent. It ends now if a connection is still silent. */
  lastSilence(): { readonly from_ms: number; readonly to_ms: number } {
    if (this.#silent.size === 0) return this.#endedSilence;
    return { from_ms: Math.min(...this.#silent.values()), to_ms: this.clock.now_ms() };
  }

  /** The reasons for the operations that NATS currently rejects. */
  refusals(): readonly string[] {
    const now_ms = this.clock.now_ms();
    for (const [kind, { at_ms }] of this.#refusals) if (now_ms - at_ms >= REFUSAL_KEPT_MS) this.#refusals.delete(kind);
    return Array.from(this.#refusals.values(), ({ reason }) => reason);
  }

  #beginOutage(reason: string): void {
    if (this.#unreachable_ms !== null) return;
    this.#unreachable_ms = Math.min(this.clock.now_ms(), ...this.#silent.values());
    this.logger.warn('NATS is unreachable', {
      code: 'nats-unreachable',
      reason,
      ...(this.#server && { server: this.#server.name }),
    });
  }
}
