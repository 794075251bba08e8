/** Picks the messages between members out of the messages between actors. */
import type { PeerMessageReport } from '../../common/api/inspection.js';
import type { MemberId, PeerMessage } from '../../common/raft-types.js';
import type { Outgoing } from '../peers/commit-notices.js';

interface ObservedMessage {
  readonly way: PeerMessageReport['way'];
  readonly peer: MemberId;
  readonly message: PeerMessage;
}

/** A `send` to the peers actor is outgoing. A Raft event from another member is incoming. */
export function peerMessagesOf(
  self: MemberId,
  systemId: string | undefined,
  event: { readonly type: string },
): readonly ObservedMessage[] {
  if (systemId === 'peers' && event.type === 'send' && 'messages' in event) {
    return (event.messages as readonly Outgoing[]).map(({ to, message }) => ({ way: 'sent', peer: to, message }));
  }
  if (systemId !== 'raft' || !('from' in event) || event.from === self) return [];
  const message = event as PeerMessage;
  return [{ way: 'heard', peer: message.from, message }];
}
