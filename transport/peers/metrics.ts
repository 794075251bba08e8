/** Counts a member's traffic with each peer. */
import type { Clock } from '../../machines/common/base/clock.js';
import type { MemberId, PeerMessage } from '../../machines/common/raft-types.js';
import type { Opened } from './frame-auth.js';
import type { PeerMeters, PeerTraffic } from '../ports/peers.js';

export interface PeerCounter {
  readonly meters: Omit<PeerMeters, 'links'>;
  /** A frame with these messages in it; `left` is false if it was not sent. */
  sent(to: MemberId, bytes: number, messages: readonly PeerMessage[], left: boolean): void;
  received(opened: Opened, bytes: number): void;
}

export function createPeerCounter(clock: Clock): PeerCounter {
  const members = new Map<MemberId, PeerTraffic>();
  const meters = { members, heartbeats_unsent: 0 };
  const trafficOf = (member: MemberId): PeerTraffic => {
    const known = members.get(member);
    if (known !== undefined) return known;
    const traffic: PeerTraffic = { sent_bytes: 0, received_bytes: 0, received_ms: null };
    members.set(member, traffic);
    return traffic;
  };
  return {
    meters,
    sent: (to, bytes, messages, left) => {
      if (left) trafficOf(to).sent_bytes += bytes;
      else meters.heartbeats_unsent += messages.filter(({ type }) => type === 'heartbeat').length;
    },
    received: (opened, bytes) => {
      const from = senderOf(opened);
      if (from === undefined) return;
      const traffic = trafficOf(from);
      traffic.received_bytes += bytes;
      traffic.received_ms = clock.now_ms();
    },
  };
}

/** Undefined for a dropped frame, whose sender is unverified, and for bootstrap, when there are no members yet. */
function senderOf(opened: Opened): MemberId | undefined {
  if (opened.kind === 'messages') return opened.messages[0]?.from;
  return 'from' in opened && opened.kind !== 'dropped' ? opened.from : undefined;
}
