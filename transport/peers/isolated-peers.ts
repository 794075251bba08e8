/** Wraps a PeerTransport so that a drill can cut the member off for a while. */
import type { BackupReport, StateHash } from '../../machines/common/api/status.js';
import type { Clock } from '../../machines/common/base/clock.js';
import type {
  ClusterId,
  Configuration,
  Epoch,
  MemberId,
  PeerMessage,
  SnapshotOffer,
} from '../../machines/common/raft-types.js';
import { LinkError } from '../ports/link.js';
import type {
  BootstrapMessage,
  ClientAddresses,
  PeerHandlers,
  PeerMeters,
  PeerTransport,
  Self,
} from '../ports/peers.js';
import type { MembershipMessage } from '../../machines/common/api/members.js';

export class IsolatedPeers implements PeerTransport {
  private until_ms = 0;

  constructor(
    private readonly peers: PeerTransport,
    private readonly clock: Clock,
  ) {}

  get meters(): PeerMeters {
    return this.peers.meters;
  }

  /** From now on nothing comes in or goes out, for so long. */
  isolate(for_ms: number): void {
    this.until_ms = this.clock.now_ms() + for_ms;
  }

  open(self: Self, handlers: PeerHandlers): Promise<void> {
    return this.peers.open(self, {
      ...handlers,
      message: (message) => this.unlessIsolated(() => handlers.message(message)),
      bootstrap: (from, message) => this.unlessIsolated(() => handlers.bootstrap(from, message)),
      membership: (from, message) => this.unlessIsolated(() => handlers.membership?.(from, message)),
      hash: (from, hash) => this.unlessIsolated(() => handlers.hash(from, hash)),
      backupReport: (from, report) => this.unlessIsolated(() => handlers.backupReport?.(from, report)),
      addresses: (from, known) => this.unlessIsolated(() => handlers.addresses(from, known)),
      piece: async (from, id, number) => (this.isIsolated ? null : handlers.piece(from, id, number)),
    });
  }

  join(cluster: ClusterId, configuration: Configuration): void {
    this.peers.join(cluster, configuration);
  }

  send(envelopes: readonly { readonly to: MemberId; readonly message: PeerMessage }[]): void {
    this.unlessIsolated(() => this.peers.send(envelopes));
  }

  sendBootstrap(toName: string, message: BootstrapMessage): void {
    this.unlessIsolated(() => this.peers.sendBootstrap(toName, message));
  }

  sendMembership(message: MembershipMessage): void {
    this.unlessIsolated(() => this.peers.sendMembership(message));
  }

  epochOf(member: MemberId): Epoch {
    return this.peers.epochOf(member);
  }

  sendBackupReport(to: readonly MemberId[], report: BackupReport): void {
    this.unlessIsolated(() => this.peers.sendBackupReport(to, report));
  }

  sendHash(to: readonly MemberId[], hash: StateHash): void {
    this.unlessIsolated(() => this.peers.sendHash(to, hash));
  }

  sendClientUrls(to: readonly MemberId[], known: readonly ClientAddresses[]): void {
    this.unlessIsolated(() => this.peers.sendClientUrls(to, known));
  }

  async pull(from: MemberId, offer: SnapshotOffer, number: number): Promise<Uint8Array | null> {
    if (this.isIsolated) throw new LinkError('timeout', 'cut off from the other members by a drill');
    return this.peers.pull(from, offer, number);
  }

  probe(): void {
    this.peers.probe();
  }

  close(): Promise<void> {
    return this.peers.close();
  }

  private get isIsolated(): boolean {
    return this.clock.now_ms() < this.until_ms;
  }

  private unlessIsolated(work: () => void): void {
    if (!this.isIsolated) work();
  }
}
