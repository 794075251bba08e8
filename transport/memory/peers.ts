/** The in-process peer transport: the same protocol, authentication and fragments as on NATS. */
import type { BackupReport, StateHash } from '../../machines/common/api/status.js';
import { limits } from '../../machines/common/limits.js';
import type { Clock } from '../../machines/common/base/clock.js';
import type { ClusterId, Configuration, Epoch, MemberId, SnapshotOffer } from '../../machines/common/raft-types.js';
import { SelfProbe } from './self-probe.js';
import type { MemoryNetwork } from './network.js';
import { createPeerProtocol, frameSubject, type PeerProtocol, type Route } from '../peers/protocol.js';
import { createFrameAssembler, createFramePacker, type FramePacker } from '../peers/fragments.js';
import { LinkError } from '../ports/link.js';
import type {
  BootstrapMessage,
  ClientAddresses,
  PeerHandlers,
  PeerMeters,
  PeerTransport,
  Self,
} from '../ports/peers.js';
import {
  addressesSubject,
  bootstrapSubject,
  CHANNELS,
  checkName,
  backupsSubject,
  hashesSubject,
  JOIN_ROUTES,
  type JoinRoute,
  joinSubject,
  peerSubject,
  probeSubject,
} from '../subjects.js';
import type { MembershipMessage } from '../../machines/common/api/members.js';

export class MemoryPeers implements PeerTransport {
  private protocol: PeerProtocol | null = null;
  private pack: FramePacker = () => [];
  private selfProbes: readonly SelfProbe[] = [];
  private stops: readonly (() => void)[] = [];

  /** `key`: null skips the signatures. */
  constructor(
    private readonly network: MemoryNetwork,
    private readonly clock: Clock,
    private readonly key: Uint8Array | null = null,
  ) {}

  async open(self: Self, handlers: PeerHandlers): Promise<void> {
    const { network, clock } = this;
    const { cluster_name, member } = self;
    checkName('cluster name', cluster_name);
    checkName('member name', member.name);
    const protocol = createPeerProtocol({
      self,
      handlers,
      key: this.key,
      clock,
      publish: (to, route, frame) => this.publish(self, to, route, frame),
    });
    this.protocol = protocol;
    this.pack = createFramePacker(member.id, self.epoch, this.key);
    const listen = (address: string, route?: JoinRoute) => {
      const assembler = createFrameAssembler(
        2 * limits.bytes_in_flight_max + 2 * network.request_bytes_max,
        limits.members_max,
        this.key,
      );
      return network.listen(address, member.name, (bytes) => {
        const assembled = assembler.add(bytes);
        if (assembled === undefined) return;
        if ('frame' in assembled) protocol.receive(assembled.frame, route);
        else handlers.dropped(assembled.dropped);
      });
    };
    this.stops = [
      ...CHANNELS.map((channel) => listen(peerSubject(cluster_name, member.id, channel))),
      listen(bootstrapSubject(cluster_name, member.name)),
      listen(addressesSubject(cluster_name, member.id)),
      listen(hashesSubject(cluster_name, member.id)),
      listen(backupsSubject(cluster_name, member.id)),
      ...JOIN_ROUTES.map((route) => listen(`${joinSubject(cluster_name, route)}.${member.id}`, route)),
    ];
    this.selfProbes = CHANNELS.map((channel) => {
      const address = probeSubject(cluster_name, member.id, channel, String(self.epoch));
      return new SelfProbe(network, clock, member.name, address, channel, (state) => handlers.link(channel, state));
    });
  }

  join(cluster: ClusterId, configuration: Configuration): void {
    this.opened().join(cluster, configuration);
  }

  send(envelopes: Parameters<PeerTransport['send']>[0]): void {
    this.opened().send(envelopes);
  }

  sendBootstrap(toName: string, message: BootstrapMessage): void {
    this.opened().sendBootstrap(toName, message);
  }

  sendClientUrls(to: readonly MemberId[], known: readonly ClientAddresses[]): void {
    this.opened().sendClientUrls(to, known);
  }

  sendMembership(message: MembershipMessage): void {
    this.opened().sendMembership(message);
  }

  epochOf(member: MemberId): Epoch {
    return this.opened().epochOf(member);
  }

  sendBackupReport(to: readonly MemberId[], report: BackupReport): void {
    this.opened().sendBackupReport(to, report);
  }

  sendHash(to: readonly MemberId[], hash: StateHash): void {
    this.opened().sendHash(to, hash);
  }

  pull(from: MemberId, offer: SnapshotOffer, number: number): Promise<Uint8Array | null> {
    return this.opened().pull(from, offer, number);
  }

  probe(): void {
    for (const selfProbe of this.selfProbes) selfProbe.probe();
  }

  get meters(): PeerMeters {
    return { ...this.opened().meters, links: [] };
  }

  async close(): Promise<void> {
    this.protocol?.close();
    this.protocol = null;
    for (const stop of this.stops) stop();
    for (const selfProbe of this.selfProbes) selfProbe.close();
    this.selfProbes = [];
  }

  private publish({ cluster_name, member }: Self, to: MemberId | string, route: Route, frame: Uint8Array): boolean {
    const subject = frameSubject(cluster_name, to, route);
    for (const message of this.pack(frame, this.network.max_payload)) {
      if (route !== 'join.request' && route !== 'join.answer') this.network.send(member.name, subject, route, message);
      else this.network.broadcast(member.name, subject, `${subject}.${member.id}`, route, message);
    }
    return true;
  }

  private opened(): PeerProtocol {
    if (this.protocol === null) throw new LinkError('closed', 'the peer transport is not open');
    return this.protocol;
  }
}
