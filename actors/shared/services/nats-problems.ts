/**
 * Logs a node's problems with NATS for all its connections together, and remembers which operations NATS rejects.
 * A connection is *silent* while its own test messages do not come back. A failed dial or a long silence begins an
 * *outage*, which is logged once, and ends when no connection is silent any more.
 */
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

const RECOVERED = { code: 'recovered', ends: 'nats-unreachable' } as const;
const ADD_ACCOUNT =
  "add the account and its users to that server's configuration, and reload it; " +
  'if its clients or new nodes then get no response, restart that server';

type Link = LinkMeters['link'];
type Connections = Pick<NodePorts['peers'], 'natsServer'> & { readonly meters: Pick<PeerMeters, 'links'> };

interface Period {
  readonly from_ms: number;
  readonly to_ms: number;
}

export class NatsProblems {
  #state: { readonly type: 'reachable' } | { readonly type: 'outage'; readonly since_ms: number } = {
    type: 'reachable',
  };
  /** The silent connections, and since when. */
  readonly #silent = new Map<Link, number>();
  /** The last silence that has ended. */
  #endedSilence: Period = { from_ms: -Infinity, to_ms: -Infinity };
  /** What `noteServer` saw last: the server that worked, and the number of reconnects until then. */
  #server: { readonly name: string; readonly reconnects: number; readonly at_ms: number } | undefined;
  /** The last refusal of each kind. */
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
    const hasSpace = this.#refusals.has(kind) || this.refusals().length < REFUSALS_MAX;
    if (hasSpace) this.#refusals.set(kind, { reason, at_ms: this.clock.now_ms() });
  };

  linkChanged(link: Link, state: 'silent' | 'heard'): void {
    if (state === 'heard') this.#endSilence(link);
    else if (!this.#silent.has(link)) this.#silent.set(link, this.clock.now_ms());
  }

  tick(): void {
    this.#refusalLog.tick();
    this.#slowLog.tick();
    this.#accountLog.tick();
    // A refusal explains the silence, and is logged already.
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
    // A connection leaves a silent server without counting a reconnect. A move without a silence was planned.
    const wasSilentMeanwhile = this.#endedSilence.to_ms >= before.at_ms;
    const isServerLost = reconnects !== before.reconnects || (name !== before.name && wasSilentMeanwhile);
    if (!isServerLost) return;
    this.logger.info('reconnected to NATS', { code: 'nats-reconnected', server: before.name, to: name });
  }

  /** The last period in which a connection was silent. It ends now if a connection is still silent. */
  lastSilence(): Period {
    if (this.#silent.size === 0) return this.#endedSilence;
    return { from_ms: Math.min(...this.#silent.values()), to_ms: this.clock.now_ms() };
  }

  /** The reasons for the operations that NATS currently rejects. */
  refusals(): readonly string[] {
    const now_ms = this.clock.now_ms();
    for (const [kind, { at_ms }] of this.#refusals) if (now_ms - at_ms >= REFUSAL_KEPT_MS) this.#refusals.delete(kind);
    return Array.from(this.#refusals.values(), ({ reason }) => reason);
  }

  #endSilence(link: Link): void {
    const now_ms = this.clock.now_ms();
    const silent_ms = Math.round(now_ms - (this.#silent.get(link) ?? now_ms));
    this.#endedSilence = this.lastSilence();
    this.#silent.delete(link);
    if (this.#state.type === 'reachable') {
      this.logger.info('NATS connection recovered', { ...RECOVERED, subcode: 'link-recovered', link, silent_ms });
    }
    if (this.#silent.size > 0) return;
    if (this.#state.type === 'outage') {
      this.logger.info('NATS is reachable again', {
        ...RECOVERED,
        after_ms: Math.round(now_ms - this.#state.since_ms),
      });
      this.#state = { type: 'reachable' };
    }
    this.#refusals.clear();
  }

  #beginOutage(reason: string): void {
    if (this.#state.type === 'outage') return;
    this.#state = { type: 'outage', since_ms: Math.min(this.clock.now_ms(), ...this.#silent.values()) };
    this.logger.warn('NATS is unreachable', {
      code: 'nats-unreachable',
      reason,
      ...(this.#server && { server: this.#server.name }),
    });
  }
}
