/** The actor between Raft and the peer transport: sends Raft's messages, and passes on those received. */
import { fromCallback } from 'xstate';
import { limits } from '../../common/limits.js';
import type { ClusterId, Configuration, EffectOf, Member, MemberId, PeerMessage } from '../../common/raft-types.js';
import type { PeerHandlers, Self } from '../../transport/ports/peers.js';
import { type ClientUrls, gossipClientUrls } from './client-urls.js';
import { newerFormatError, supersededError, logDroppedFrames, logUnknownMembers } from './warnings.js';
import { linkChanged, type InboundHandlers } from '../inbound.js';
import { failIn, post, type System } from '../dispatch.js';
import type { PeersMessage } from './messages.js';
import { LeaderProbe } from './leader-probe.js';
import { nameOf } from '../members/member-list.js';
import { logRoleChanges, reasonOf } from './role-log.js';
import { holdNotices, type Notices, type Outgoing, WaitingReports, WATCHING } from './commit-notices.js';
import type { NodePorts, NodeSettings } from '../ports.js';
import { Observer } from '../report/observer.js';
import { findMember } from '../../common/api/members.js';

export interface PeersInput {
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly inbound: InboundHandlers;
  readonly cluster: ClusterId;
  readonly configuration: Configuration;
}

interface KnownMembers {
  configuration: Configuration;
  /** The members whose removal is committed. */
  removed: ReadonlySet<MemberId>;
}

export const peersActor = fromCallback<PeersMessage, PeersInput>(({ receive, input, system }) => {
  const { ports, settings, inbound, cluster } = input;
  const known: KnownMembers = { configuration: input.configuration, removed: new Set() };
  let ticks = 0;
  let hadLeader = false;
  const logLeader = logLeaderChanges(ports);
  const logRole = logRoleChanges(ports);

  const observer = new Observer(input, system);
  const notices = holdNotices(ports.clock, (envelopes) => ports.peers.send(envelopes));
  const send = (envelopes: readonly Outgoing[]): void => {
    const leaving = notices.takeSendable(envelopes);
    observer.sent(leaving);
    if (leaving.length > 0) ports.peers.send(leaving);
  };
  const waiting = new WaitingReports(input.self.member.id, ports.clock);
  const leaderProbe = new LeaderProbe(ports.clock, ports.peers, settings, (event) => post(system, 'raft', event));

  const clientUrls = gossipClientUrls({
    ...input,
    time: inbound.time,
    changed: (reports) => {
      post(system, 'requests', { type: 'stateUpdated', update: { reports } });
      post(system, 'members', { type: 'reported', reports });
    },
  });

  ports.peers.join(cluster, known.configuration);
  inbound.peers = handlersOf(input, system, known, { clientUrls, notices, leaderProbe, observer });
  inbound.observed = () => observer.report();

  receive((message) => {
    switch (message.type) {
      case 'send':
        return send(message.messages);
      case 'waiting':
        return send(waiting.take());
      case 'reportStatus':
        waiting.statusChanged(message);
        leaderProbe.statusChanged(message);
        observer.statusChanged(message);
        if (message.configuration !== known.configuration) {
          known.configuration = message.configuration;
          ports.peers.join(cluster, known.configuration);
        }
        hadLeader ||= message.leader !== null;
        clientUrls.statusChanged(known.configuration, message.leader);
        logRole(message);
        return logLeader(message);
      case 'removed':
        known.removed = new Set(message.ids);
        return;
      case 'tick': {
        inbound.nats.tick();
        clientUrls.tick(message.now_ms);
        leaderProbe.tick(message.now_ms);
        const isProbeDue = ticks % settings.heartbeat_ticks === 0;
        ticks++;
        if (!isProbeDue) return;
        ports.peers.probe();
        observer.tick();
        if (!hadLeader) post(system, 'raft', { type: 'discoverLeader' });
      }
    }
  });

  return () => {
    inbound.peers = null;
    inbound.observed = null;
    notices.close();
    leaderProbe.close();
  };
});

interface Parts {
  readonly clientUrls: ClientUrls;
  readonly notices: Notices;
  readonly leaderProbe: LeaderProbe;
  readonly observer: Observer;
}

function handlersOf(
  input: PeersInput,
  system: System,
  known: KnownMembers,
  { clientUrls, notices, leaderProbe, observer }: Parts,
): Omit<PeerHandlers, 'refused'> {
  const { ports, self } = input;
  const logDropped = logDroppedFrames(ports, self.member.name);
  const logUnknown = logUnknownMembers(ports);
  const hasCapacity = spaceInLog(ports);
  return {
    message: (message) => {
      // [safety] A removed member disturbs nobody, whatever its term.
      if (known.removed.has(message.from)) return;
      observer.received(message);
      leaderProbe.received(message);
      if (message.type === 'readIndex' && message.id === WATCHING) notices.markWatching(message.from);
      else if (hasCapacity(message)) post(system, 'raft', message);
    },
    noResponders: (number) => leaderProbe.noResponders(number),
    bootstrap: (from, message) => {
      if (message.type !== 'birth.asked') return;
      logUnknown(known.configuration, from);
      answerBootstrap(input, from, message.round);
    },
    membership: (from, message) => post(system, 'members', { type: 'received', from, message }),
    wrongKey: (of, from) => {
      if (of === 'answer') return;
      if (from !== undefined) observer.wrongKey(from);
      logDropped('signature of a request to join', from);
      post(system, 'members', { type: 'wrongKey' });
    },
    addresses: (from, reports, wall_ms) => clientUrls.receive(from, reports, wall_ms),
    hash: (from, stateHash) => post(system, 'hashCheck', { type: 'hashed', from, report: stateHash }),
    backupReport: (from, report) => post(system, 'backupSchedule', { type: 'reported', from, report }),
    piece: (from, id, number) => requestPiece(system, from, id, number),
    link: (link, state) => linkChanged(system, link, state),
    dropped: (reason, from) => {
      if (reason === 'superseded') return failIn(system, 'requests')(supersededError(self.member.name));
      // [safety] A member that cannot read the log must not go on answering heartbeats as if it could.
      if (reason === 'newer format') return failIn(system, 'requests')(newerFormatError());
      if (reason === 'signature' && from !== undefined) observer.wrongKey(from);
      // A node that is still catching up does not know the members yet.
      if (reason !== 'not a member' || findMember(known.configuration, self.member.id)) logDropped(reason, from);
    },
  };
}

/** A member that missed the bootstrap learns of it from any member that did not. */
function answerBootstrap({ ports, settings, cluster }: PeersInput, from: Member, round: number): void {
  const { firstMembers: members } = ports.log;
  if (members !== null) ports.peers.sendBootstrap(from.name, { type: 'born', members });
  ports.peers.sendBootstrap(from.name, { type: 'birth.answered', round, members: settings.initial_members, cluster });
}

const requestPiece = (system: System, from: Member['id'], id: string, number: number): Promise<Uint8Array | null> =>
  new Promise((answer) => post(system, 'snapshot', { type: 'pieceRequested', from, id, number, answer }));

/** Logs each change of leader. */
function logLeaderChanges({ logger }: NodePorts) {
  let leader: MemberId | null = null;
  return (status: EffectOf<'reportStatus'>): void => {
    const { leader: current, term, role, cause, configuration } = status;
    if (current === leader) return;
    leader = current;
    const why = cause.why === 'leaderGone' && { why: reasonOf(status) };
    if (current === null) return logger.warn('no leader is heard', { term, role, ...why });
    const name = nameOf(current, configuration);
    logger.info(role === 'leader' ? 'this member leads' : 'a leader is heard', { leader: name, term });
  };
}

/**
 * Returns a check that refuses entries while the log is full; the leader sends them again. The log fills up when the
 * state lags, because it cannot be trimmed then.
 */
export function spaceInLog({ log, logger }: Pick<NodePorts, 'log' | 'logger'>): (message: PeerMessage) => boolean {
  let full = false;
  return (message) => {
    if (message.type !== 'appendEntries' || message.entries.length === 0) return true;
    const before = full;
    full = log.bytes > limits.log_bytes_max;
    if (full && !before) {
      const fields = { log_bytes: log.bytes };
      logger.warn('the state does not keep up with the log: no more entries are accepted until it does', fields);
    }
    return !full;
  };
}
