/**
 * Peers over NATS: a connection each for control, bulk and snapshots, so that a heartbeat never queues behind a
 * snapshot.
 */
import type { BackupReport, StateHash } from '../../machines/common/api/status.js';
import { type NatsConnection, nuid } from 'nats';
import { inject, Lifecycle, scoped } from 'tsyringe';
import { limits } from '../../machines/common/limits.js';
import { CLOCK, type Clock } from '../../machines/common/base/clock.js';
import type { ClusterId, Configuration, Epoch, MemberId, SnapshotOffer } from '../../machines/common/raft-types.js';
import { guarded, plainBytes } from './connection.js';
import type { ConnectionOptions } from './credentials.js';
import { ProbedConnection } from './probed-connection.js';
import { channelOf, createPeerProtocol, frameSubject, type PeerProtocol, type Route } from '../peers/protocol.js';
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
  type Channel,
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
import { messageBytes } from '../wire/codec.js';
import type { MembershipMessage } from '../../machines/common/api/members.js';

/** What a node's NATS adapters are given. */
export interface NatsSettings {
  readonly connection: ConnectionOptions;
  /** A connection whose probes do not return for so long is dialled anew: an election timeout. */
  readonly silence_ms: number;
  /** The cluster's secret; null: peer frames are not authenticated. */
  readonly peer_key: Uint8Array | null;
  readonly request_bytes_max: number;
  readonly request_memory_bytes_max?: number;
  /** Quorate's version, as service discovery shows it. */
  readonly version: string;
}
export const NATS_SETTINGS = Symbol('NatsSettings');

@scoped(Lifecycle.ContainerScoped)
export class NatsPeers implements PeerTransport {
  private connections: Record<Channel, ProbedConnection> | null = null;
  private protocol: PeerProtocol | null = null;
  private pack: FramePacker = () => [];

  constructor(
    @inject(NATS_SETTINGS) private readonly settings: NatsSettings,
    @inject(CLOCK) private readonly clock: Clock,
  ) {}

  async open(self: Self, handlers: PeerHandlers): Promise<void> {
    checkName('cluster name', self.cluster_name);
    checkName('member name', self.member.name);
    this.protocol = createPeerProtocol({
      self,
      handlers,
      key: this.settings.peer_key,
      clock: this.clock,
      publish: (to, route, frame) => this.publish(self, to, route, frame),
    });
    this.pack = createFramePacker(self.member.id, self.epoch, this.settings.peer_key);
    this.connections = {
      control: this.connectionFor('control', self, handlers),
      bulk: this.connectionFor('bulk', self, handlers),
      snapshot: this.connectionFor('snapshot', self, handlers),
    };
    try {
      await Promise.all(Object.values(this.connections).map((connection) => connection.open()));
    } catch (error) {
      await this.close();
      throw error;
    }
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
    for (const channel of CHANNELS) this.connections?.[channel].probe();
  }

  get meters(): PeerMeters {
    const { connections } = this;
    const links = connections === null ? [] : CHANNELS.map((link) => ({ link, ...connections[link].meters }));
    return { ...this.opened().meters, links };
  }

  async close(): Promise<void> {
    this.protocol?.close();
    await Promise.all(Object.values(this.connections ?? {}).map((connection) => connection.close()));
  }

  private opened(): PeerProtocol {
    if (this.protocol === null) throw new LinkError('closed', 'the peer transport is not open');
    return this.protocol;
  }

  private connectionFor(channel: Channel, self: Self, handlers: PeerHandlers): ProbedConnection {
    const { cluster_name, member } = self;
    return new ProbedConnection({
      connection: this.settings.connection,
      name: `${cluster_name} ${member.name} ${channel}`,
      probe_subject: probeSubject(cluster_name, member.id, channel, nuid.next()),
      silence_ms: this.settings.silence_ms,
      clock: this.clock,
      attach: (connection) => this.listen(connection, channel, self, handlers),
      state: (state) => handlers.link(channel, state),
      refused: handlers.refused,
    });
  }

  private listen(connection: NatsConnection, channel: Channel, self: Self, handlers: PeerHandlers): void {
    const bytes_max = 2 * (limits.bytes_in_flight_max + this.settings.request_bytes_max);
    const assembler = createFrameAssembler(bytes_max, limits.members_max, this.settings.peer_key);
    const receiver = (route?: JoinRoute) =>
      guarded((error, message) => {
        if (error !== null) return; // reported through `refused`
        const assembled = assembler.add(plainBytes(message.data));
        if (assembled === undefined) return;
        if ('frame' in assembled) this.protocol?.receive(assembled.frame, route);
        else handlers.dropped(assembled.dropped);
      });
    const callback = receiver();
    connection.subscribe(peerSubject(self.cluster_name, self.member.id, channel), { callback });
    if (channel !== 'control') return;
    connection.subscribe(bootstrapSubject(self.cluster_name, self.member.name), { callback });
    connection.subscribe(addressesSubject(self.cluster_name, self.member.id), { callback });
    connection.subscribe(hashesSubject(self.cluster_name, self.member.id), { callback });
    connection.subscribe(backupsSubject(self.cluster_name, self.member.id), { callback });
    for (const route of JOIN_ROUTES) {
      connection.subscribe(joinSubject(self.cluster_name, route), { callback: receiver(route) });
    }
  }

  /** [safety] Cut to the max_payload of this moment, so that replicating an accepted entry never depends on it. */
  private publish(self: Self, to: MemberId | string, route: Route, frame: Uint8Array): boolean {
    const connection = this.connections?.[channelOf(route)];
    if (connection === undefined || !connection.connected) return false;
    const subject = frameSubject(self.cluster_name, to, route);
    const messages = this.pack(frame, messageBytes(connection.max_payload));
    return messages.every((message) => connection.publish(subject, message));
  }
}
