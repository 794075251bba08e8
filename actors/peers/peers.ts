/**
 * The actor that sends Raft's messages to the other members, and handles what arrives from them beside Raft's own work.
 * Its parts delay commit notices (commit-notices.ts), detect a dead leader early (leader-probe.ts), gossip URLs
 * (client-urls.ts), record the members' health (observer.ts), and notice that this member is behind
 * (progress-reports.ts).
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { findMember } from '../../common/api/members.js';
import { unreachable } from '../../common/base/invariant.js';
import type { ClusterId, Configuration, EffectOf, Member } from '../../common/raft-types.js';
import { sizeText } from '../../common/text/amounts.js';
import type { Outgoing, Self } from '../../transport/ports/peers.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { newerFormatError, supersededError } from '../shared/errors.js';
import { logDroppedFrames, logUnknownMembers } from '../shared/logging/peer-warnings.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { PeerEvent, PeersMessage } from '../shared/messages/peers.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';
import { raftNow } from '../shared/views/raft.js';
import type { PeersView } from '../shared/views/views.js';
import { ClientUrls } from './client-urls.js';
import { CommitNotices, reportsWatching, WaitingReports } from './commit-notices.js';
import { DoubtLog } from './doubt-log.js';
import { LeaderProbe } from './leader-probe.js';
import { Observer } from './observer.js';
import { ProgressReports } from './progress-reports.js';

export interface PeersInput {
  readonly ports: Pick<NodePorts, 'peers' | 'log' | 'kv' | 'identity' | 'secrets' | 'clock' | 'logger' | 'vitals'>;
  readonly services: Pick<NodeServices, 'time' | 'nats'>;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly cluster: ClusterId;
  readonly configuration: Configuration;
}

class Peers implements Actor<PeersMessage> {
  readonly view: PeersView = { reports: () => this.#clientUrls.reports() };
  readonly #clientUrls: ClientUrls;
  readonly #observer: Observer;
  readonly #progress: ProgressReports;
  readonly #notices: CommitNotices;
  readonly #waitingReports: WaitingReports;
  readonly #leaderProbe: LeaderProbe;
  readonly #doubtLog: DoubtLog;
  readonly #logDropped;
  readonly #logUnknown;
  #configuration: Configuration;
  #ticks = 0;
  #hadLeader = false;

  constructor(
    private readonly input: PeersInput,
    private readonly system: System,
  ) {
    const { ports, services, settings, self } = input;
    this.#configuration = input.configuration;
    this.#clientUrls = new ClientUrls({ ...input, time: services.time });
    this.#observer = new Observer(input, system);
    this.#progress = new ProgressReports(input, system);
    this.#notices = new CommitNotices(ports.clock, (envelopes) => ports.peers.send(envelopes));
    this.#waitingReports = new WaitingReports(self.member.id, ports.clock);
    this.#leaderProbe = new LeaderProbe(ports.clock, ports.peers, settings, (event) => post(system, 'raft', event));
    this.#doubtLog = new DoubtLog(ports.logger);
    this.#logDropped = logDroppedFrames(ports, self.member.name);
    this.#logUnknown = logUnknownMembers(ports);
  }

  start(): void {
    post(this.system, 'requests', { type: 'membersReported', reports: this.#clientUrls.reports() });
    this.input.ports.peers.join(this.input.cluster, this.#configuration);
  }

  handle(message: PeersMessage): void {
    switch (message.type) {
      case 'send':
        return this.#send(message.messages);
      case 'waiting':
        return this.#send(this.#waitingReports.take());
      case 'reportStatus':
        return this.#statusChanged(message);
      case 'report':
        return message.answer(this.#observer.report());
      case 'tick':
        return this.#tick(message.now_ms);
      case 'heard':
        this.#observer.received(message.message);
        this.#leaderProbe.received(message.message);
        if (reportsWatching(message.message)) this.#notices.markWatching(message.message.from);
        return;
      case 'noResponders':
        return this.#leaderProbe.noResponders(message.number);
      case 'bootstrap':
        if (message.message.type !== 'birth.asked') return;
        this.#logUnknown(this.#configuration, message.from);
        return respondToBootstrap(this.input, message.from, message.message.round);
      case 'membership':
        return post(this.system, 'members', { type: 'received', from: message.from, message: message.message });
      case 'wrongKey':
        if (message.of === 'answer') return;
        if (message.from !== undefined) this.#observer.wrongKey(message.from);
        this.#logDropped('signature of a request to join', message.from);
        return post(this.system, 'members', { type: 'wrongKey' });
      case 'addresses':
        return this.#addressesReceived(message);
      case 'progress':
        return this.#progress.receive(message.from, message.report);
      case 'handingOver':
        return this.#observer.departures.noteRequest(message.reason);
      case 'drill':
        return this.#observer.departures.noteDrill(message.for_ms);
      case 'resignation':
        return this.#observer.resignations.receive(message.from, message.resignation);
      case 'dropped':
        return this.#frameDropped(message.reason, message.from);
      default:
        return unreachable(message);
    }
  }

  close(): void {
    this.#notices.close();
    this.#leaderProbe.close();
  }

  /** Messages go to the transport at once, so none waits here. */
  summary(): BriefSummary {
    const { members, heartbeats_unsent } = this.input.ports.peers.meters;
    const all = [...members.values()];
    return {
      state: 'sending',
      queued: 0,
      facts: {
        sent: sizeText(all.reduce((sum, { sent_bytes }) => sum + sent_bytes, 0)),
        received: sizeText(all.reduce((sum, { received_bytes }) => sum + received_bytes, 0)),
        'unsent heartbeats': heartbeats_unsent,
      },
    };
  }

  #send(envelopes: readonly Outgoing[]): void {
    const sendable = this.#notices.takeSendable(envelopes);
    this.#observer.sent(sendable);
    if (sendable.length > 0) this.input.ports.peers.send(sendable);
  }

  #statusChanged(status: EffectOf<'reportStatus'>): void {
    const { configuration, leader } = status;
    this.#waitingReports.statusChanged(status);
    this.#leaderProbe.statusChanged(status);
    this.#observer.statusChanged(status);
    this.#progress.statusChanged(status);
    if (configuration !== this.#configuration) this.input.ports.peers.join(this.input.cluster, configuration);
    this.input.ports.peers.lead(status.role === 'leader' ? status.term : null);
    this.#configuration = configuration;
    this.#hadLeader ||= leader !== null;
    this.#clientUrls.statusChanged(configuration, leader);
  }

  #tick(now_ms: number): void {
    this.#leaderProbe.tick(now_ms);
    this.#progress.tick();
    const isProbeDue = this.#ticks % this.input.settings.heartbeat_ticks === 0;
    this.#ticks++;
    if (!isProbeDue) return;
    this.input.services.nats.noteServer(this.input.ports.peers);
    this.input.services.nats.tick();
    this.#clientUrls.tick(now_ms);
    this.input.ports.peers.sendEchoes();
    this.#observer.tick();
    const raft = raftNow(this.system);
    if (raft) this.#doubtLog.check(raft.context);
    // Until it has known a leader, a member looks for one at each heartbeat.
    if (!this.#hadLeader) post(this.system, 'raft', { type: 'discoverLeader' });
  }

  #addressesReceived(event: Extract<PeerEvent, { type: 'addresses' }>): void {
    const before = this.#clientUrls.reports();
    this.#clientUrls.receive(event.from, event.reports, event.wall_ms);
    const reports = this.#clientUrls.reports();
    if (reports !== before) post(this.system, 'requests', { type: 'membersReported', reports });
  }

  #frameDropped(reason: string, from: string | undefined): void {
    const { id, name } = this.input.self.member;
    if (reason === 'superseded') throw supersededError(name);
    // [safety] A member that cannot read the log must not go on answering heartbeats as if it could.
    if (reason === 'newer format') throw newerFormatError();
    if (reason === 'signature' && from !== undefined) this.#observer.wrongKey(from);
    // A node that is still catching up does not know the members yet.
    if (reason !== 'not a member' || findMember(this.#configuration, id)) this.#logDropped(reason, from);
  }
}

export const peersActor = fromClass(Peers);

/** Answers a bootstrap query, so that a member that missed the cluster's creation learns of it from any other. */
function respondToBootstrap({ ports, settings, cluster }: PeersInput, from: Member, round: number): void {
  const { firstMembers: members } = ports.log;
  if (members !== null) ports.peers.sendBootstrap(from.name, { type: 'born', members });
  ports.peers.sendBootstrap(from.name, { type: 'birth.answered', round, members: settings.initial_members, cluster });
}
