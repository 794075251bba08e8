/**
 * The protocol between members, shared by the NATS and memory adapters. It sends Raft's messages and the members' other
 * reports, and passes what arrives to the node's handlers.
 *
 * Everything travels in *frames*. To *seal* a frame is to add its head and signature (frame-auth.ts). Its *route*
 * selects the connection and the subject (routes.ts). A leader's appends and snapshots are *bulk* data, which a *flow*
 * per follower sends no faster than the link carries it (follower-flow.ts). A *pull* is a request for the next piece of
 * a snapshot.
 */
import type { MembershipMessage } from '../../common/api/members.js';
import type { Clock } from '../../common/base/clock.js';
import type { Value } from '../../common/decoding/msgpack-decode.js';
import { encodePeerMessages } from '../../common/formats/peer-codec.js';
import { limits } from '../../common/limits.js';
import type { BackupReport, StateHash } from '../../common/operations/status.js';
import type {
  AppendEntries,
  ClusterId,
  Configuration,
  Epoch,
  MemberId,
  PeerMessage,
  SnapshotOffer,
  Term,
} from '../../common/raft-types.js';
import { LinkError } from '../ports/link.js';
import type {
  BootstrapMessage,
  ClientAddresses,
  Outgoing,
  PeerHandlers,
  PeerMeters,
  PeerTransport,
  ProgressReport,
  Resignation,
  Self,
  Waiting,
} from '../ports/peers.js';
import { checkName, type JoinRoute } from '../subjects.js';
import { pack } from '../wire/encoders/msgpack-encode.js';
import type { BulkFrame, BulkPath } from './bulk-sender.js';
import { type BulkChannel, FollowerFlow, isSnapshotMarker, markerOf, withoutMarkerRound } from './follower-flow.js';
import {
  claimedSender,
  createFrameAuth,
  type FrameAuth,
  type FrameKind,
  type Opened,
  openFrame,
  seal,
  setMembership,
  UNKNOWN,
} from './frame-auth.js';
import { createPeerCounter, type PeerCounter } from './metrics.js';
import { addressesBody, type PullRequest, type PullResponse } from './payloads.js';
import { createFrameAssembler, createFramePacker, frameIn, type FramePacker } from './pieces.js';
import { frameSubject, groupControlMessages, joinRouteOf, type Route } from './routes.js';

interface Running {
  readonly self: Self;
  readonly handlers: PeerHandlers;
  readonly auth: FrameAuth;
  readonly pack: FramePacker;
  readonly counter: PeerCounter;
  readonly pulls: ReturnType<typeof createPendingPulls>;
}

/** A subclass supplies the connections and carries the bytes. */
export abstract class PeerProtocol implements PeerTransport {
  private running: Running | null = null;
  private isolated_until_ms = 0;
  private pieces = 0;
  /** The subjects of each member, filled as they are used. */
  private subjects = new Map<MemberId | string, Partial<Record<Route, string>>>();
  /** The term that this member leads, and its flow control in that term. */
  private leading: Term | null = null;
  private readonly flows = new Map<MemberId, FollowerFlow>();

  /** `key`: null skips the signatures. */
  constructor(
    protected readonly clock: Clock,
    private readonly key: Uint8Array | null,
  ) {}

  protected abstract connect(self: Self, handlers: PeerHandlers, waiting?: Waiting): Promise<void>;
  protected abstract disconnect(): Promise<void>;
  /** The largest message that the route takes now; 0 while it is disconnected. */
  protected abstract messageBytesMax(route: Route): number;
  /** Returns false if the message is lost already. `probe` is the number to report if nobody listens at the subject. */
  protected abstract publish(self: Self, subject: string, route: Route, message: Uint8Array, probe?: number): boolean;
  protected abstract readonly links: PeerMeters['links'];
  abstract sendEchoes(): void;

  async open(self: Self, handlers: PeerHandlers, waiting?: Waiting): Promise<void> {
    const { key, clock } = this;
    checkName('cluster name', self.cluster_name);
    checkName('member name', self.member.name);
    const auth = createFrameAuth(self, key);
    const pack = createFramePacker(self.member.id, self.epoch, key);
    this.running = { self, handlers, auth, pack, counter: createPeerCounter(clock), pulls: createPendingPulls(clock) };
    await this.connect(self, handlers, waiting);
  }

  close(): Promise<void> {
    this.running?.pulls.close();
    return this.disconnect();
  }

  isolate(for_ms: number): void {
    this.isolated_until_ms = this.clock.now_ms() + for_ms;
  }

  abstract readonly natsServer: PeerTransport['natsServer'];

  get meters(): PeerMeters {
    return { ...this.opened.counter.meters, links: this.links };
  }

  join(cluster: ClusterId, configuration: Configuration): void {
    setMembership(this.opened.auth, cluster, configuration);
    this.subjects = new Map([...this.opened.auth.members].map((id) => [id, {}]));
    for (const id of this.flows.keys()) if (!this.subjects.has(id)) this.flows.delete(id);
  }

  lead(term: Term | null): void {
    if (term !== this.leading) this.flows.clear();
    this.leading = term;
  }

  piecesReceived(): number {
    return this.pieces;
  }

  epochOf(member: MemberId): Epoch {
    return this.opened.auth.epochs.get(member) ?? UNKNOWN;
  }

  send(envelopes: readonly Outgoing[]): void {
    const encoded = new Map<AppendEntries, Uint8Array>();
    for (const { to, message } of envelopes) {
      if (message.type === 'appendEntries') this.sendAppend(to, message, encoded);
    }
    for (const { to, messages } of groupControlMessages(envelopes)) {
      this.sendFrame(to, 'control', this.sealMessages(to, messages), messages);
      for (const message of messages) this.flowTo(to)?.sent(message);
    }
  }

  probeMember(to: MemberId, number: number): void {
    this.sendFrame(to, 'control', this.sealMessages(to, []), [], number);
  }

  /** Addressed by name: identities are not known before bootstrap. */
  sendBootstrap(toName: string, message: BootstrapMessage): void {
    this.sendValue([toName], 'control', 'birth', message);
  }

  sendMembership(message: MembershipMessage): void {
    this.sendValue([''], joinRouteOf(message), 'membership', message);
  }

  sendClientUrls(to: readonly MemberId[], known: readonly ClientAddresses[], wall_ms?: number): void {
    this.sendValue(to, 'addresses', 'addresses', addressesBody(known, wall_ms));
  }

  /** Travels as gossip without URLs: that needs no further NATS permission. */
  sendProgress(to: readonly MemberId[], progress: ProgressReport): void {
    this.sendValue(to, 'addresses', 'addresses', { known: [], progress });
  }

  /** Travels like progress. */
  sendResignation(to: readonly MemberId[], resignation: Resignation): void {
    this.sendValue(to, 'addresses', 'addresses', { known: [], resignation });
  }

  sendHash(to: readonly MemberId[], { revision, compact_revision, hash, auth }: StateHash): void {
    this.sendValue(to, 'hashes', 'hash', { revision, compact_revision, hash, ...(auth && { auth: { ...auth } }) });
  }

  sendBackupReport(to: readonly MemberId[], report: BackupReport): void {
    this.sendValue(to, 'backups', 'backup', report);
  }

  async pull(from: MemberId, { id }: SnapshotOffer, number: number): Promise<Uint8Array | null> {
    if (this.isIsolated) throw new LinkError('timeout', 'cut off from the other members by a drill');
    return this.opened.pulls.request(from, `no piece ${number} of snapshot ${id}`, (question) =>
      this.sendValue([from], 'snapshot', 'pull', { question, id, number }),
    );
  }

  /** Returns the receiver of one connection's messages. `route` is given for the subjects of the join protocol. */
  protected receiver(request_bytes_max: number): (bytes: Uint8Array, route?: JoinRoute) => void {
    const { handlers, auth, counter } = this.opened;
    const bytes_max = 2 * (limits.bytes_in_flight_max + request_bytes_max);
    const assembler = createFrameAssembler(bytes_max, limits.members_max, this.key);
    return (bytes, route) => {
      if (this.isIsolated) return;
      const assembled = assembler.add(bytes);
      if (assembled === undefined) {
        this.pieces++;
        return;
      }
      if ('dropped' in assembled) return handlers.dropped(assembled.dropped);
      const opened = this.trackFlow(openFrame(auth, assembled.frame));
      counter.received(opened, assembled.frame.length);
      if (opened.kind !== 'dropped' || opened.reason !== 'signature') return this.handle(opened);
      const from = claimedSender(assembled.frame);
      if (route === undefined) handlers.dropped('signature', from);
      else handlers.wrongKey?.(route === 'join.request' ? 'request' : 'answer', from);
    };
  }

  /** Passes the messages through flow control, and returns them in the form that Raft should receive. */
  private trackFlow(opened: Opened): Opened {
    if (opened.kind !== 'messages') return opened;
    const messages = opened.messages.map((message) => {
      if (isSnapshotMarker(message)) this.opened.pulls.progressed();
      const flow = message.term === this.leading ? this.flows.get(message.from) : undefined;
      return withoutMarkerRound(flow?.received(message) ?? message);
    });
    return { kind: 'messages', messages, dropped: opened.dropped };
  }

  private handle(opened: Opened): void {
    const { self, handlers, pulls } = this.opened;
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
        if (opened.progress !== undefined) return handlers.progress?.(opened.from, opened.progress);
        if (opened.resignation !== undefined) return handlers.resignation?.(opened.from, opened.resignation);
        return handlers.addresses(opened.from, opened.known, opened.wall_ms);
      case 'hash':
        return handlers.hash(opened.from, opened.hash);
      case 'backup':
        return handlers.backupReport?.(opened.from, opened.report);
      case 'pull':
        void this.answerPull(opened.from, opened.pull);
        return;
      case 'piece':
        return pulls.answer(opened.from, opened.piece);
      case 'dropped':
        return handlers.dropped(opened.reason, opened.from);
    }
  }

  private async answerPull(from: MemberId, { question, id, number }: PullRequest): Promise<void> {
    const { handlers, auth } = this.opened;
    try {
      const bytes = await handlers.piece(from, id, number);
      this.sendBulk(from, 'snapshot', {
        after: number,
        last: bytes === null ? number : number + 1,
        seal: () => seal(auth, 'piece', from, pack({ question, bytes })),
      });
    } catch (error) {
      handlers.dropped(`snapshot piece: ${error instanceof Error ? error.message : String(error)}`);
    }
  }

  private sealMessages(to: MemberId, messages: readonly PeerMessage[]): Uint8Array {
    return seal(this.opened.auth, 'messages', to, encodePeerMessages(messages));
  }

  /** Members that have the same entries get the same append, so it is `encoded` only once. */
  private sendAppend(to: MemberId, append: AppendEntries, encoded: Map<AppendEntries, Uint8Array>): void {
    const after = append.prevLog.index;
    const sealAppend = (): Uint8Array => {
      const body = encoded.getOrInsertComputed(append, () => encodePeerMessages([append]));
      return seal(this.opened.auth, 'messages', to, body);
    };
    this.sendBulk(to, 'bulk', { after, last: after + append.entries.length, seal: sealAppend });
  }

  private sendBulk(to: MemberId, channel: BulkChannel, frame: BulkFrame): void {
    const flow = this.flowTo(to);
    if (flow === undefined) this.sendFrame(to, channel, frame.seal());
    else flow.send(channel, frame);
  }

  private flowTo(to: MemberId): FollowerFlow | undefined {
    const term = this.leading;
    if (term !== null && !this.flows.has(to))
      this.flows.set(to, new FollowerFlow(this.clock, (channel) => this.bulkPath(to, channel, term)));
    return this.flows.get(to);
  }

  private bulkPath(to: MemberId, channel: BulkChannel, term: Term): BulkPath {
    const { self, counter } = this.opened;
    return {
      cut: (whole, bytes_max) => {
        const pieces = this.cut(channel, whole, bytes_max);
        counter.sent(to, frameIn(whole).length, [], pieces.length > 0);
        return pieces;
      },
      publish: (message) => void this.publishTo(to, channel, message),
      sendMarker: (number) =>
        this.sendFrame(to, channel, this.sealMessages(to, [markerOf(self.member.id, term, channel, number)])),
    };
  }

  private sendValue(to: readonly (MemberId | string)[], route: Route, kind: FrameKind, body: unknown): void {
    for (const each of to) this.sendFrame(each, route, seal(this.opened.auth, kind, each, pack(body as Value)));
  }

  private sendFrame(
    to: MemberId | string,
    route: Route,
    whole: Uint8Array,
    messages: readonly PeerMessage[] = [],
    probe?: number,
  ): void {
    if (this.isIsolated) return;
    const pieces = this.cut(route, whole, whole.length);
    const left = pieces.length > 0 && pieces.every((piece) => this.publishTo(to, route, piece, probe));
    if (typeof to !== 'string') this.opened.counter.sent(to, frameIn(whole).length, messages, left);
  }

  /** [safety] Cuts to the max_payload of this moment, so that replicating an accepted entry never depends on it. */
  private cut(route: Route, whole: Uint8Array, bytes_max: number): readonly Uint8Array[] {
    const allowed = this.messageBytesMax(route);
    return allowed === 0 ? [] : this.opened.pack(whole, Math.min(allowed, bytes_max));
  }

  private publishTo(to: MemberId | string, route: Route, message: Uint8Array, probe?: number): boolean {
    if (this.isIsolated) return false;
    const { self } = this.opened;
    const known = this.subjects.get(to) ?? {};
    known[route] ??= frameSubject(self.cluster_name, to, route);
    return this.publish(self, known[route], route, message, probe);
  }

  private get isIsolated(): boolean {
    return this.isolated_until_ms > 0 && this.clock.now_ms() < this.isolated_until_ms;
  }

  private get opened(): Running {
    if (this.running === null) throw new LinkError('closed', 'the peer transport is not open');
    return this.running;
  }
}

/** Counted from the last progress, because a piece may wait behind many others. */
const PULL_TIMEOUT_MS = 5_000;

interface PendingPull {
  readonly to: MemberId;
  readonly late: string;
  resolve(bytes: Uint8Array | null): void;
  reject(error: Error): void;
}

/** Matches snapshot pieces to their requests. */
function createPendingPulls(clock: Clock) {
  const open = new Map<number, PendingPull>();
  let last_number = 0;
  let timer: unknown = null;
  /** Rejects in request order, because at the leader a repeated request replaces the requests for later pieces. */
  const rejectAll = (errorOf: (pull: PendingPull) => LinkError): void => {
    clock.clearTimeout(timer);
    for (const pull of open.values()) pull.reject(errorOf(pull));
    open.clear();
  };
  const timeOut = (): void => rejectAll(({ late }) => new LinkError('timeout', late));
  const restartTimer = (): void => {
    clock.clearTimeout(timer);
    timer = open.size === 0 ? null : clock.setTimeout(timeOut, PULL_TIMEOUT_MS);
  };
  return {
    /** Rejects with `late` when no answer comes in time. */
    request: (to: MemberId, late: string, send: (question: number) => void) =>
      new Promise<Uint8Array | null>((resolve, reject) => {
        last_number++;
        open.set(last_number, { to, late, resolve, reject });
        restartTimer();
        send(last_number);
      }),
    /** A part of a piece has arrived. */
    progressed: restartTimer,
    answer: (from: MemberId, { question, bytes }: PullResponse): void => {
      const pull = open.get(question);
      if (pull?.to !== from) return;
      open.delete(question);
      restartTimer();
      pull.resolve(bytes);
    },
    close: (): void => rejectAll(() => new LinkError('closed', 'the transport is closed')),
  };
}
