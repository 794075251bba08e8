/**
 * Watches Raft's messages and status changes, to explain the cluster's health in the log and in the member's report. It
 * changes nothing in Raft. This class only passes the events on to its parts, such as `MemberWatch` for silent members
 * and `Departures` for lost leaders. It also remembers who has sent frames with a *wrong key*: a signature that does
 * not match this member's peer key.
 */
import { membersOf } from '../../common/api/members.js';
import type { MemberObservations } from '../../common/operations/status.js';
import type { EffectOf, MemberId, PeerMessage } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import type { Self } from '../../transport/ports/peers.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { SubscriptionRenewals } from '../shared/services/subscription-renewals.js';
import { raftNow } from '../shared/views/raft.js';
import { CatchUpLog } from './catch-up-log.js';
import { Departures } from './departures.js';
import { MemberWatch } from './member-watch.js';
import { Resignations } from './resignations.js';
import { NeighbourLog } from './neighbour-log.js';
import { RoleLog } from './role-log.js';
import { StallLog } from './stall-log.js';

const WRONG_KEY_KEPT_MS = 60_000;
/** Any NATS publisher can claim any number of names, so they are capped. Members' names are exempt from the cap. */
const WRONG_KEY_NAMES_MAX = 16;

interface ObserverInput {
  readonly ports: Pick<NodePorts, 'peers' | 'kv' | 'log' | 'clock' | 'logger' | 'vitals'>;
  readonly settings: NodeSettings;
  readonly self: Self;
}

export class Observer {
  readonly resignations: Resignations;
  readonly departures: Departures;
  readonly #members: MemberWatch;
  readonly #roles: RoleLog;
  readonly #renewals: SubscriptionRenewals;
  readonly #neighbours: NeighbourLog | undefined;
  readonly #stalls: StallLog;
  readonly #catchUp: CatchUpLog;
  /** When each name was last claimed by a frame with a bad signature. */
  readonly #wrongKeys = new Map<string, number>();
  #status: EffectOf<'reportStatus'> | null = null;
  #checked_ms: number;
  #awaitsFirstEntries = true;

  constructor(
    private readonly node: ObserverInput,
    private readonly system: System,
  ) {
    const { ports, settings, self } = node;
    const election_ms = settings.election_ticks * settings.tick_ms;
    this.#members = new MemberWatch(ports, self.member.id, election_ms);
    this.departures = new Departures(ports, self.member.id, election_ms, (id) => this.#members.silent_ms(id));
    this.#roles = new RoleLog(ports, election_ms);
    const { neighbours } = ports.peers;
    if (neighbours !== undefined && !settings.own_nats) this.#neighbours = new NeighbourLog(ports, neighbours);
    this.#stalls = new StallLog(ports, election_ms);
    this.#catchUp = new CatchUpLog(ports);
    this.resignations = new Resignations(ports, self.member);
    this.#renewals = new SubscriptionRenewals(ports);
    this.#checked_ms = ports.clock.now_ms();
  }

  statusChanged(status: EffectOf<'reportStatus'>): void {
    this.#status = status;
    // After a pause of this process, a new term arrives before the next tick, so the pause is logged here.
    this.#check(undefined);
    const departed = this.departures.statusChanged(status, raftNow(this.system)?.context);
    this.#roles.statusChanged(status, departed);
    this.resignations.statusChanged(status, departed);
    this.#members.statusChanged(status);
    this.#awaitsFirstEntries = true;
  }

  sent(envelopes: readonly { readonly to: MemberId; readonly message: PeerMessage }[]): void {
    for (const { to, message } of envelopes) {
      if (message.type === 'heartbeat') this.#members.heartbeatSent(to, message.round);
      else if (message.type === 'timeoutNow') this.departures.noteHandOver();
    }
  }

  received(message: PeerMessage): void {
    this.#members.received(message);
    if (this.#awaitsFirstEntries && (message.type === 'appendEntries' || message.type === 'installSnapshot')) {
      this.#awaitsFirstEntries = false;
      this.#catchUp.begin(message);
    }
    if (this.#wrongKeys.size > 0 && this.#status !== null) {
      // The sender has the right key now.
      const sender = membersOf(this.#status.configuration).find(({ id }) => id === message.from);
      this.#wrongKeys.delete(sender?.name ?? '');
    }
    if (message.type === 'timeoutNow' || (message.type === 'requestVote' && message.leaderTransfer)) {
      this.departures.noteHandOver();
    }
  }

  wrongKey(name: string): void {
    const isMember = this.#status !== null && membersOf(this.#status.configuration).some((each) => each.name === name);
    if (!isMember && !this.#wrongKeys.has(name) && this.#wrongKeyNames().length >= WRONG_KEY_NAMES_MAX) return;
    this.#wrongKeys.set(name, this.node.ports.clock.now_ms());
  }

  /** Called once a heartbeat. */
  tick(): void {
    this.#check(this.#leading());
    this.#roles.tick();
    this.#catchUp.tick();
    // A leader gets a response at its next heartbeat, and a needless renewal of all subscriptions costs it most. So at
    // a leader, only a quick return counts as the effect of a renewal.
    const { election_ticks, tick_ms } = this.node.settings;
    const response_ms = this.#status?.role === 'leader' ? (election_ticks * tick_ms) / 2 : Infinity;
    this.#renewals.noteMissing(this.#members.silentCount, response_ms);
    this.#neighbours?.tick(this.#members.takeLate(), this.#leading()?.hardState.commitIndex);
  }

  report(): MemberObservations {
    return {
      members: this.#members.report(this.#leading()),
      departures: this.departures.report(),
      wrong_key_from: this.#wrongKeyNames(),
    };
  }

  #check(leading: RaftContext | undefined): void {
    const { clock, peers } = this.node.ports;
    const passed_ms = clock.now_ms() - this.#checked_ms;
    this.#checked_ms += passed_ms;
    this.#stalls.check({ from_ms: this.#checked_ms - passed_ms, to_ms: this.#checked_ms });
    const hasNats = peers.meters.links.every(({ connected }) => connected);
    const corrected = hasNats ? null : this.departures.noteWithoutNats();
    if (corrected !== null) {
      this.#roles.causeFound(corrected);
      this.resignations.causeFound(corrected);
    }
    this.#members.check(passed_ms, hasNats, leading);
  }

  #leading(): RaftContext | undefined {
    return this.#status?.role === 'leader' ? raftNow(this.system)?.context : undefined;
  }

  #wrongKeyNames(): string[] {
    const now_ms = this.node.ports.clock.now_ms();
    for (const [name, at_ms] of this.#wrongKeys) if (now_ms - at_ms >= WRONG_KEY_KEPT_MS) this.#wrongKeys.delete(name);
    return [...this.#wrongKeys.keys()];
  }
}
