/** The simulated network, which guarantees nothing about a message. Two nodes may be cut off in one direction only. */
import { CHUNK_BYTES_MIN } from '../../../common/network/flow-window.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';
import type { SiteLinks } from '../links/site-links.js';

export interface Weather {
  /** Usual delay, and what chance adds to it at most. */
  delay_ms: number;
  jitter_ms: number;
  /** How often a message is lost, delivered twice, or delivered (also) long after anybody expects it. */
  drop: number;
  repeat: number;
  late: number;
  late_ms: number;
}

export interface Network {
  weather: Weather;
  /** Without them, bandwidth has no limit and messages overtake each other. With them, only extra copies do. */
  links: SiteLinks | null;
  /**
   * In fair weather, no message overtakes another on its path, as in NATS. A watch stream takes a message out of order
   * for a loss, and starts over. So without this, a revision that is sent in many fragments hardly ever arrives.
   */
  keepsOrder: boolean;
  /** After what delays a message arrives: no times, once, or several times. */
  deliveries(from: string, to: string, chance?: Chance, bytes?: number): readonly number[];
  reaches(from: string, to: string): boolean;
  /** Nothing gets from `from` to `to` any more. */
  cut(from: string, to: string): void;
  /** The same for a while, whatever else is cut or healed meanwhile. */
  cutFor(from: string, to: string, while_ms: number): void;
  heal(): void;
}

export const fairWeather: Weather = { delay_ms: 0.2, jitter_ms: 0.6, drop: 0, repeat: 0, late: 0, late_ms: 0 };

const PIECE_GAP_MS = 0.001;

export function createNetwork(world: World): Network {
  const cuts = new Set<string>();
  const cutUntil_ms = new Map<string, number>();
  /** Pieces rely on the order that NATS keeps. So nothing overtakes a message that is large enough to be one. */
  const pieceArrivals_ms = new Map<string, number>();
  const behindPieces = (path: string, bytes: number, delay_ms: number): number => {
    const ordered_ms = Math.max(delay_ms, (pieceArrivals_ms.get(path) ?? 0) - world.now_ms());
    const leads = bytes >= CHUNK_BYTES_MIN || (network.keepsOrder && network.weather === fairWeather);
    if (leads) pieceArrivals_ms.set(path, world.now_ms() + ordered_ms + PIECE_GAP_MS);
    return ordered_ms;
  };
  const network: Network = {
    weather: fairWeather,
    links: null,
    keepsOrder: false,
    deliveries(from, to, chance = world.chance, bytes = 0) {
      const { weather, links } = network;
      const delay = ({ delay_ms, jitter_ms }: Weather): number => delay_ms + chance.fraction() * jitter_ms;
      if (!network.reaches(from, to)) return [];
      const arrivals: number[] = [];
      const queued = (delay_ms: number): number =>
        links?.carry(from, to, bytes, delay_ms) ?? behindPieces(`${from}>${to}`, bytes, delay_ms);
      if (!chance.happens(weather.drop)) arrivals.push(queued(delay(weather)));
      if (chance.happens(weather.repeat)) arrivals.push(delay(weather) + delay(weather));
      if (chance.happens(weather.late)) arrivals.push(chance.fraction() * weather.late_ms);
      return arrivals;
    },
    reaches: (from, to) => !cuts.has(`${from}>${to}`) && world.now_ms() >= (cutUntil_ms.get(`${from}>${to}`) ?? 0),
    cutFor: (from, to, while_ms) => void cutUntil_ms.set(`${from}>${to}`, world.now_ms() + while_ms),
    cut: (from, to) => void cuts.add(`${from}>${to}`),
    heal: () => cuts.clear(),
  };
  return network;
}

/** One-way cuts between named members. */
export function partition(world: World, network: Network, names: readonly string[]): string {
  const { chance } = world;
  const order = chance.shuffled(names);
  const kind = chance.pick(['halves', 'isolate', 'deaf', 'mute', 'pair', 'chain'] as const);
  const both = (a: string, b: string): void => {
    network.cut(a, b);
    network.cut(b, a);
  };
  const [victim = '', other = ''] = order;
  const rest = order.slice(1);
  switch (kind) {
    case 'halves': {
      const side = order.slice(0, chance.below(1, order.length));
      for (const a of side) for (const b of order) if (!side.includes(b)) both(a, b);
      break;
    }
    case 'isolate':
      for (const peer of rest) both(victim, peer);
      break;
    case 'deaf':
      for (const peer of rest) network.cut(peer, victim);
      break;
    case 'mute':
      for (const peer of rest) network.cut(victim, peer);
      break;
    case 'pair':
      both(victim, other);
      break;
    case 'chain':
      for (const [i, a] of order.entries()) for (const b of order.slice(i + 2)) both(a, b);
      break;
  }
  return `${kind} ${order.join(' ')}`;
}
