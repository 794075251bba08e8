/**
 * The actor that sends Raft's messages to the other members, and handles what arrives from them beside Raft's own work.
 * Its parts delay commit notices (commit-notices.ts), detect a dead leader early (leader-probe.ts), gossip URLs
 * (client-urls.ts), record the members' health (observer.ts), and notice that this member is behind
 * (progress-reports.ts).
 */
import { unreachable } from '../../common/base/invariant.js';
import type { ClusterId, Configuration, EffectOf, Member, MemberId } from '../../common/raft-types.js';
import type { Outgoing, PeerMeters, Self } from '../../transport/ports/peers.js';
import { ClientUrls } from './client-urls.js';
import { newerFormatError, supersededError } from '../shared/errors.js';
import { logDroppedFrames, logUnknownMembers } from '../shared/logging/peer-warnings.js';
import type { NodeServices } from '../shared/services/services.js';
import { failIn, post, type System } from '../shared/messages/dispatch.js';
import type { PeerEvent } from '../shared/messages/peer-events.js';
import type { PeersMessage } from '../shared/messages/peers.js';
import { LeaderProbe } from './leader-probe.js';
import { nameOf } from '../shared/responses/member-list.js';
import { logRoleChanges, reasonOf } from './role-log.js';
import { CommitNotices, reportsWatching, WaitingReports } from './commit-notices.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { PeersView } from '../shared/views/peers.js';
import { withView } from '../shared/views/with-view.js';
import { Observer } from './observer.js';
import { ProgressReports } from './progress-reports.js';
import { findMember } from '../../common/api/members.js';
import { offerSummary } from '../shared/views/summaries.js';
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { sizeText } from '../../common/text/amounts.js';

export interface PeersInput {
  readonly ports: Pick<NodePorts, 'peers' | 'log' | 'kv' | 'identity' | 'secrets' | 'clock' | 'logger'>;
  readonly services: Pick<NodeServices, 'time' | 'nats'>;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly cluster: ClusterId;
  readonly configuration: Configuration;
}

function openPeers(input: PeersInput, system: System) {
  const { ports, services, settings, self } = input;
  return {
    ...input,
    system,
    ticks: 0,
    hadLeader: false,
    clientUrls: new ClientUrls({ ...input, time: services.time }),
    observer: new Observer(input, system),
    progress: new ProgressReports(input, system),
    notices: new CommitNotices(ports.clock, (envelopes) => ports.peers.send(envelopes)),
    waitingReports: new WaitingReports(self.member.id, ports.clock),
    leaderProbe: new LeaderProbe(ports.clock, ports.peers, settings, (event) => post(system, 'raft', event)),
    logLeader: logLeaderChanges(ports),
    logRole: logRoleChanges(ports),
    logDropped: logDroppedFrames(ports, self.member.name),
    logUnknown: logUnknownMembers(ports),
  };
}

type PeersState = ReturnType<typeof openPeers>;

export const peersActor = withView({
  open: openPeers,
  view: ({ clientUrls }): PeersView => ({ reports: () => clientUrls.reports() }),
  start: ({ ports, cluster, configuration, system, clientUrls }) => {
    post(system, 'requests', { type: 'membersReported', reports: clientUrls.reports() });
    ports.peers.join(cluster, configuration);
    offerSummary(system, 'peers', () => summaryOf(ports.peers.meters));
  },
  handle,
  close: ({ notices, leaderProbe }) => {
    notices.close();
    leaderProbe.close();
  },
});

/** Messages go to the transport at once, so none waits here. */
function summaryOf({ members, heartbeats_unsent }: PeerMeters): BriefSummary {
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

function handle(state: PeersState, message: PeersMessage): void {
  switch (message.type) {
    case 'send':
      return send(state, message.messages);
    case 'waiting':
      return send(state, state.waitingReports.take());
    case 'reportStatus':
      return statusChanged(state, message);
    case 'report':
      return message.answer(state.observer.report());
    case 'tick':
      return tick(state, message.now_ms);
    default:
      return received(state, message);
  }
}

function send({ notices, observer, ports }: PeersState, envelopes: readonly Outgoing[]): void {
  const sendable = notices.takeSendable(envelopes);
  observer.sent(sendable);
  if (sendable.length > 0) ports.peers.send(sendable);
}

function statusChanged(state: PeersState, status: EffectOf<'reportStatus'>): void {
  const { configuration, leader } = status;
  state.waitingReports.statusChanged(status);
  state.leaderProbe.statusChanged(status);
  state.observer.statusChanged(status);
  state.progress.statusChanged(status);
  if (configuration !== state.configuration) state.ports.peers.join(state.cluster, configuration);
  state.ports.peers.lead(status.role === 'leader' ? status.term : null);
  state.configuration = configuration;
  state.hadLeader ||= leader !== null;
  state.clientUrls.statusChanged(configuration, leader);
  state.logRole(status);
  state.logLeader(status);
}

function tick(state: PeersState, now_ms: number): void {
  state.leaderProbe.tick(now_ms);
  state.progress.tick();
  const isProbeDue = state.ticks % state.settings.heartbeat_ticks === 0;
  state.ticks++;
  if (!isProbeDue) return;
  state.services.nats.tick();
  state.clientUrls.tick(now_ms);
  state.ports.peers.sendEchoes();
  state.observer.tick();
  // Until it has known a leader, a member looks for one at each heartbeat.
  if (!state.hadLeader) post(state.system, 'raft', { type: 'discoverLeader' });
}

function received(state: PeersState, event: PeerEvent): void {
  const { system, observer, leaderProbe } = state;
  switch (event.type) {
    case 'heard':
      observer.received(event.message);
      leaderProbe.received(event.message);
      state.progress.received(event.message);
      if (reportsWatching(event.message)) state.notices.markWatching(event.message.from);
      return;
    case 'noResponders':
      return leaderProbe.noResponders(event.number);
    case 'bootstrap':
      if (event.message.type !== 'birth.asked') return;
      state.logUnknown(state.configuration, event.from);
      return answerBootstrap(state, event.from, event.message.round);
    case 'membership':
      return post(system, 'members', { type: 'received', from: event.from, message: event.message });
    case 'wrongKey':
      if (event.of === 'answer') return;
      if (event.from !== undefined) observer.wrongKey(event.from);
      state.logDropped('signature of a request to join', event.from);
      return post(system, 'members', { type: 'wrongKey' });
    case 'addresses':
      return addressesReceived(state, event);
    case 'progress':
      return state.progress.receive(event.from, event.report);
    case 'dropped':
      return frameDropped(state, event.reason, event.from);
    default:
      return unreachable(event);
  }
}

function addressesReceived({ clientUrls, system }: PeersState, event: Extract<PeerEvent, { type: 'addresses' }>): void {
  const before = clientUrls.reports();
  clientUrls.receive(event.from, event.reports, event.wall_ms);
  const reports = clientUrls.reports();
  if (reports !== before) post(system, 'requests', { type: 'membersReported', reports });
}

function frameDropped(state: PeersState, reason: string, from: string | undefined): void {
  const { id, name } = state.self.member;
  // The failure of any actor ends the node.
  const stopNode = failIn(state.system, 'requests');
  if (reason === 'superseded') return stopNode(supersededError(name));
  // [safety] A member that cannot read the log must not go on answering heartbeats as if it could.
  if (reason === 'newer format') return stopNode(newerFormatError());
  if (reason === 'signature' && from !== undefined) state.observer.wrongKey(from);
  // A node that is still catching up does not know the members yet.
  if (reason !== 'not a member' || findMember(state.configuration, id)) state.logDropped(reason, from);
}

/** A member that missed the bootstrap learns of it from any member that did not. */
function answerBootstrap({ ports, settings, cluster }: PeersInput, from: Member, round: number): void {
  const { firstMembers: members } = ports.log;
  if (members !== null) ports.peers.sendBootstrap(from.name, { type: 'born', members });
  ports.peers.sendBootstrap(from.name, { type: 'birth.answered', round, members: settings.initial_members, cluster });
}

/** Logs each change of leader. */
function logLeaderChanges({ logger }: Pick<NodePorts, 'logger'>) {
  let leader: MemberId | null = null;
  return (status: EffectOf<'reportStatus'>): void => {
    const { leader: current, term, role, cause, configuration } = status;
    if (current === leader) return;
    leader = current;
    const why = cause.why === 'leaderGone' ? { why: reasonOf(status) } : {};
    if (current === null)
      return logger.warn('no leader: contact was lost', { code: 'leader-lost', term, role, ...why });
    const name = nameOf(current, configuration);
    logger.info(role === 'leader' ? 'elected leader' : 'following a leader', { leader: name, term });
  };
}
