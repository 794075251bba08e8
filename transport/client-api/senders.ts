/**
 * Finds out whose earlier writes a write over NATS has to follow. `Sender` in origin.ts describes the kinds. Our client
 * names its sender if it owns its connection.
 */
import { ANY_SENDER, namedSender, type Origin, type Sender, senderOf } from '../../common/api/origin.js';
import { isImported } from '../subjects.js';
import { headerNames } from '../wire/codec.js';
import type { RequestMessage } from './types.js';

/** A NATS client has one inbox for all of its requests, whose last token is a NUID. */
const NUID_LENGTH = 22;

export function senderIn(message: RequestMessage, origin: Origin): Sender | undefined {
  const name = message.header(headerNames.sender);
  if (name !== '') return namedSender(name);
  const { inbox } = message;
  return inbox === undefined || isShared(inbox) ? senderOf(origin) : ANY_SENDER;
}

export function sendersInBatch(
  message: RequestMessage,
  size: number,
  originAt: (position: number) => Origin,
): (Sender | undefined)[] {
  const senders: (Sender | undefined)[] = [];
  for (let at = 0; at < size; at++) {
    const isSameClient = at > 0 && originAt(at) === originAt(at - 1);
    senders.push(isSameClient ? senders[at - 1] : senderIn(message, originAt(at)));
  }
  return senders;
}

function isShared(inbox: string): boolean {
  const start = inbox.lastIndexOf('.') + 1;
  return (inbox.length - start === NUID_LENGTH && !inbox.includes('_', start)) || isImported(inbox);
}
