/** Finds Raft's messages to and from other members among the messages between actors. */
import type { PeerMessageReport } from '../../common/api/inspection.js';
import type { MemberId, PeerMessage } from '../../common/raft-types.js';
import type { Outgoing } from '../../transport/ports/peers.js';

export interface ObservedMessage {
  readonly way: PeerMessageReport['way'];
  readonly peer: MemberId;
  readonly message: PeerMessage;
}

/** A `send` to the peers actor is outgoing. A Raft event from another member is incoming. */
export function peerMessagesOf(
  self: MemberId,
  receiver: string | undefined,
  event: { readonly type: string },
): readonly ObservedMessage[] {
  if (receiver === 'peers' && event.type === 'send' && 'messages' in event) {
    return (event.messages as readonly Outgoing[]).map(({ to, message }) => ({ way: 'sent', peer: to, message }));
  }
  if (receiver !== 'raft' || !('from' in event) || event.from === self) return [];
  const message = event as PeerMessage;
  return [{ way: 'heard', peer: message.from, message }];
}
