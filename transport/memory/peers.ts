/** The in-process peer transport: the same protocol, authentication and pieces as on NATS. */
import type { Clock } from '../../machines/common/base/clock.js';
import { type Pack, PeerProtocol } from '../peers/protocol.js';
import { controlSubjects, type Route } from '../peers/routes.js';
import type { PeerHandlers, Self } from '../ports/peers.js';
import { CHANNELS, JOIN_ROUTES, type JoinRoute, joinSubject, peerSubject, probeSubject } from '../subjects.js';
import type { MemoryNetwork } from './network.js';
import { SelfProbe } from './self-probe.js';

export class MemoryPeers extends PeerProtocol {
  protected readonly links = [];
  private selfProbes: readonly SelfProbe[] = [];
  private stops: readonly (() => void)[] = [];

  constructor(
    private readonly network: MemoryNetwork,
    clock: Clock,
    key: Uint8Array | null = null,
  ) {
    super(clock, key);
  }

  protected async connect(self: Self, handlers: PeerHandlers): Promise<void> {
    const { network, clock } = this;
    const { cluster_name, member } = self;
    const listen = (address: string, route?: JoinRoute) => {
      const receive = this.receiver(network.request_bytes_max);
      return network.listen(address, member.name, (bytes) => receive(bytes, route));
    };
    this.stops = [
      ...CHANNELS.map((channel) => listen(peerSubject(cluster_name, member.id, channel))),
      ...controlSubjects(self).map((subject) => listen(subject)),
      ...JOIN_ROUTES.map((route) => listen(`${joinSubject(cluster_name, route)}.${member.id}`, route)),
    ];
    this.selfProbes = CHANNELS.map((channel) => {
      const address = probeSubject(cluster_name, member.id, channel, String(self.epoch));
      return new SelfProbe(network, clock, member.name, address, channel, (state) => handlers.link(channel, state));
    });
  }

  probe(): void {
    for (const selfProbe of this.selfProbes) selfProbe.probe();
  }

  protected async disconnect(): Promise<void> {
    for (const stop of this.stops) stop();
    for (const selfProbe of this.selfProbes) selfProbe.close();
    [this.stops, this.selfProbes] = [[], []];
  }

  protected publish({ member }: Self, subject: string, route: Route, pack: Pack): boolean {
    if (this.stops.length === 0) return false;
    for (const message of pack(this.network.max_payload)) {
      if (route !== 'join.request' && route !== 'join.answer') this.network.send(member.name, subject, route, message);
      else this.network.broadcast(member.name, subject, `${subject}.${member.id}`, route, message);
    }
    return true;
  }
}
