/** The in-process peer transport: the same protocol, authentication and pieces as on NATS. */
import type { Clock } from '../../common/base/clock.js';
import { unpack } from '../../common/decoding/msgpack-decode.js';
import { PeerProtocol } from '../peers/protocol.js';
import { controlSubjects, type Route } from '../peers/routes.js';
import type { PeerHandlers, Self } from '../ports/peers.js';
import { CHANNELS, JOIN_ROUTES, type JoinRoute, joinSubject, peerSubject, probeSubject } from '../subjects.js';
import { pack as packValue } from '../wire/encoders/msgpack-encode.js';
import type { MemoryNetwork } from './network.js';
import { MemoryEchoes } from './echoes.js';

const replyAddress = ({ cluster_name, member, epoch }: Self): string =>
  probeSubject(cluster_name, member.id, 'leader', String(epoch));

export class MemoryPeers extends PeerProtocol {
  readonly natsServer = null;
  protected readonly links = [];
  private channels: readonly MemoryEchoes[] = [];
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
      network.listen(replyAddress(self), member.name, (bytes) => handlers.noResponders?.(unpack(bytes) as number)),
      ...CHANNELS.map((channel) => listen(peerSubject(cluster_name, member.id, channel))),
      ...controlSubjects(self).map((subject) => listen(subject)),
      ...JOIN_ROUTES.map((route) => listen(`${joinSubject(cluster_name, route)}.${member.id}`, route)),
    ];
    this.channels = CHANNELS.map((channel) => {
      const address = probeSubject(cluster_name, member.id, channel, String(self.epoch));
      return new MemoryEchoes(network, clock, member.name, address, channel, (state) => handlers.link(channel, state));
    });
  }

  sendEchoes(): void {
    for (const echoes of this.channels) echoes.sendEchoes();
  }

  protected async disconnect(): Promise<void> {
    for (const stop of this.stops) stop();
    for (const echoes of this.channels) echoes.close();
    this.stops = [];
    this.channels = [];
  }

  protected messageBytesMax(): number {
    return this.network.max_payload;
  }

  protected publish(self: Self, subject: string, route: Route, message: Uint8Array, probe?: number): boolean {
    if (this.stops.length === 0) return false;
    const { member } = self;
    const unheard =
      probe === undefined ? undefined : () => this.network.send('server', replyAddress(self), route, packValue(probe));
    if (route !== 'join.request' && route !== 'join.answer')
      this.network.send(member.name, subject, route, message, unheard);
    else this.network.broadcast(member.name, subject, `${subject}.${member.id}`, route, message);
    return true;
  }
}
