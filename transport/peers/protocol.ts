/**
 * The peer protocol, shared by NATS and memory: batches outgoing messages into frames, dispatches incoming frames, and
 * matches snapshot pieces to their requests.
 */
import type { Clock } from '../../machines/common/base/clock.js';
import type {
  ClusterId,
  Configuration,
  MemberId,
  PeerMessage,
  SnapshotOffer,
} from '../../machines/common/raft-types.js';
import { createFrameAuth, setMembership, openFrame, type Opened, UNKNOWN } from './frame-auth.js';
import {
  sealAddresses,
  sealBackupReport,
  sealBootstrap,
  sealHash,
  sealMembership,
  sealMessages,
  sealPiece,
  sealPull,
} from './frame-sealing.js';
import { LinkError } from '../ports/link.js';
import type { BootstrapMessage, PeerHandlers, PeerMeters, PeerTransport, Self } from '../ports/peers.js';
import type { PullResponse } from './payloads.js';
import { createPeerCounter } from './metrics.js';
import {
  addressesSubject,
  backupsSubject,
  bootstrapSubject,
  hashesSubject,
  type JoinRoute,
  joinSubject,
  peerSubject,
  type Channel,
} from '../subjects.js';
import type { MembershipMessage } from '../../machines/common/api/members.js';

const PULL_TIMEOUT_MS = 5_000;

/** A channel, or one of the further subjects on the control connection. */
export type Route = Channel | 'addresses' | 'hashes' | 'backups' | JoinRoute;

export const channelOf = (route: Route): Channel => (route === 'bulk' || route === 'snapshot' ? route : 'control');

/** Before there is a cluster a frame goes to a name. */
export function frameSubject(cluster: string, to: MemberId | string, route: Route): string {
  if (route === 'join.request' || route === 'join.answer') return joinSubject(cluster, route);
  if (typeof to === 'string') return bootstrapSubject(cluster, to);
  if (route === 'hashes') return hashesSubject(cluster, to);
  if (route === 'backups') return backupsSubject(cluster, to);
  return route === 'addresses' ? addressesSubject(cluster, to) : peerSubject(cluster, to, route);
}

export interface PeerProtocolOptions {
  readonly self: Self;
  readonly handlers: PeerHandlers;
  readonly key: Uint8Array | null;
  readonly clock: Clock;
  /** Publishes a frame to a member (or, before there is a cluster, to a name). False: it is lost already. */
  publish(to: MemberId | string, route: Route, frame: Uint8Array): boolean;
}

export interface PeerProtocol extends Pick<
  PeerTransport,
  | 'join'
  | 'send'
  | 'sendBootstrap'
  | 'sendClientUrls'
  | 'sendHash'
  | 'sendBackupReport'
  | 'sendMembership'
  | 'epochOf'
  | 'pull'
> {
  /** A frame has come. `route` is given for the subjects of the join protocol. */
  receive(frame: Uint8Array, route?: JoinRoute): void;
  readonly meters: Omit<PeerMeters, 'links'>;
  /** Rejects the pending pulls. */
  close(): void;
}

/** Entries go by the bulk connection; everything else is small, and a heartbeat must not wait behind entries. */
const channelFor = (message: PeerMessage): Channel => (message.type === 'appendEntries' ? 'bulk' : 'control');

const joinRouteOf = ({ type }: MembershipMessage): JoinRoute =>
  type === 'join.requested' || type === 'leave.requested' ? 'join.request' : 'join.answer';

interface Batch {
  readonly to: MemberId;
  readonly channel: Channel;
  readonly messages: PeerMessage[];
}

/** Messages to one receiver by one channel share a frame; their order stays. */
function groupByReceiver(envelopes: Parameters<PeerTransport['send']>[0]): readonly Batch[] {
  const batches: Batch[] = [];
  for (const { to, message } of envelopes) {
    const channel = channelFor(message);
    const batch = batches.find((each) => each.to === to && each.channel === channel);
    if (batch === undefined) batches.push({ to, channel, messages: [message] });
    else batch.messages.push(message);
  }
  return batches;
}

interface PendingPull {
  readonly to: MemberId;
  readonly timer: unknown;
  resolve(bytes: Uint8Array | null): void;
  reject(error: Error): void;
}

/** Tracks unanswered requests for snapshot pieces. */
function createPendingPulls(clock: Clock) {
  const open = new Map<number, PendingPull>();
  let last_number = 0;
  const take = (number: number): PendingPull | undefined => {
    const question = open.get(number);
    open.delete(number);
    if (question !== undefined) clock.clearTimeout(question.timer);
    return question;
  };
  return {
    /** Rejects with `late` when no answer comes in time. */
    request: (to: MemberId, late: string, send: (question: number) => void) =>
      new Promise<Uint8Array | null>((resolve, reject) => {
        const question = ++last_number;
        const fail = () => take(question)?.reject(new LinkError('timeout', late));
        open.set(question, { to, timer: clock.setTimeout(fail, PULL_TIMEOUT_MS), resolve, reject });
        send(question);
      }),
    answer: (from: MemberId, { question, bytes }: PullResponse): void => {
      if (open.get(question)?.to === from) take(question)?.resolve(bytes);
    },
    close: (): void => {
      for (const number of [...open.keys()]) take(number)?.reject(new LinkError('closed', 'the transport is closed'));
    },
  };
}

/** Reads the requested piece and passes it to `answer`. */
async function answerPull(
  handlers: PeerHandlers,
  { from, pull }: Opened & { readonly kind: 'pull' },
  answer: (bytes: Uint8Array | null) => void,
): Promise<void> {
  try {
    answer(await handlers.piece(from, pull.id, pull.number));
  } catch (error) {
    handlers.dropped(`snapshot piece: ${error instanceof Error ? error.message : String(error)}`);
  }
}

export function createPeerProtocol(options: PeerProtocolOptions): PeerProtocol {
  const { self, handlers, clock } = options;
  const counter = createPeerCounter(clock);
  const auth = createFrameAuth(self, options.key);
  const pulls = createPendingPulls(clock);

  const publish = (to: MemberId, route: Route, frame: Uint8Array, messages: readonly PeerMessage[] = []): void =>
    counter.sent(to, frame.length, messages, options.publish(to, route, frame));

  const handle = (opened: Opened): void => {
    switch (opened.kind) {
      case 'messages':
        for (let i = 0; i < opened.dropped; i++) handlers.dropped('answer to an earlier life');
        for (const message of opened.messages) handlers.message(message);
        return;
      case 'birth':
        return handlers.bootstrap({ id: opened.id, name: opened.name }, opened.message);
      case 'membership':
        if (opened.id === self.member.id) return;
        return handlers.membership?.({ id: opened.id, name: opened.name }, opened.message);
      case 'addresses':
        return handlers.addresses(opened.from, opened.known);
      case 'hash':
        return handlers.hash(opened.from, opened.hash);
      case 'backup':
        return handlers.backupReport?.(opened.from, opened.report);
      case 'pull':
        return void answerPull(handlers, opened, (bytes) =>
          publish(opened.from, 'snapshot', sealPiece(auth, opened.from, { question: opened.pull.question, bytes })),
        );
      case 'piece':
        return pulls.answer(opened.from, opened.piece);
      case 'dropped':
        return handlers.dropped(opened.reason, opened.from);
    }
  };

  return {
    join: (cluster: ClusterId, configuration: Configuration) => setMembership(auth, cluster, configuration),
    send: (envelopes) => {
      for (const { to, channel, messages } of groupByReceiver(envelopes)) {
        publish(to, channel, sealMessages(auth, to, messages), messages);
      }
    },
    sendBootstrap: (toName: string, message: BootstrapMessage) =>
      void options.publish(toName, 'control', sealBootstrap(auth, toName, message)),
    sendMembership: (message) => void options.publish('', joinRouteOf(message), sealMembership(auth, message)),
    epochOf: (member) => auth.epochs.get(member) ?? UNKNOWN,
    sendClientUrls: (to, known) => to.forEach((id) => publish(id, 'addresses', sealAddresses(auth, id, known))),
    sendHash: (to, hash) => to.forEach((id) => publish(id, 'hashes', sealHash(auth, id, hash))),
    sendBackupReport: (to, report) => to.forEach((id) => publish(id, 'backups', sealBackupReport(auth, id, report))),
    pull: (from: MemberId, { id }: SnapshotOffer, number: number) =>
      pulls.request(from, `no piece ${number} of snapshot ${id}`, (question) =>
        publish(from, 'snapshot', sealPull(auth, from, { question, id, number })),
      ),
    receive: (frame, route) => {
      const opened = openFrame(auth, frame);
      counter.received(opened, frame.length);
      if (route === undefined || opened.kind !== 'dropped' || opened.reason !== 'signature') handle(opened);
      else handlers.wrongKey?.(route === 'join.request' ? 'request' : 'answer');
    },
    meters: counter.meters,
    close: pulls.close,
  };
}
