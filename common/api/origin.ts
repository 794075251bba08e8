/** Which client a request comes from. [safety] Clients say this themselves, so it grants no permission. */

/** `connection|name|address`; each part may be empty. It is one string, because every request carries it. */
export type Origin = string;

const NAME_MAX = 40;
/** An IPv6 address in brackets, and a port. */
const ADDRESS_MAX = 47;
const CONNECTION_MAX = 6;
export const ORIGIN_MAX = CONNECTION_MAX + NAME_MAX + ADDRESS_MAX + 2;
/** What a named sender begins with. */
const NAMED = '|sender=';
const SENDER_NAME_MAX = 22;
export const SENDER_MAX = NAMED.length + SENDER_NAME_MAX;

const inHeader = (text: string, length: number): string => text.slice(0, length).replace(/[^ -~]|[|,]/g, '_');

/** The value of the header `Quorate-Client`. */
export const clientLabel = (name: string, address: string): string =>
  `${inHeader(name, NAME_MAX)}|${inHeader(address, ADDRESS_MAX)}`;

/** [safety] Only the end of an inbox is kept: a user who knows all of it might read the client's answers. */
export const originOf = (label: string, inbox = ''): Origin =>
  `${inbox.slice(-CONNECTION_MAX)}|${label.slice(0, NAME_MAX + ADDRESS_MAX + 1)}`;

export function readOrigin(origin: Origin): { connection: string; name: string; address: string } {
  const [connection = '', name = '', address = ''] = origin.split('|');
  return { connection, name, address };
}

/**
 * Who has sent a write over NATS. The writes of one sender take effect in the order sent. There are three kinds:
 *
 * - A *named* sender has said that its writes need no order with any others.
 * - The end of an inbox stands for a connection, which may also publish writes, or have other inboxes.
 * - `ANY_SENDER`: the message does not show its connection, so it may be any.
 */
export type Sender = string;

export const ANY_SENDER: Sender = '';

/** Names that end alike share their turns, but lose no order. */
export const namedSender = (name: string): Sender => NAMED + inHeader(name.slice(-SENDER_NAME_MAX), SENDER_NAME_MAX);

/** Whether its connection may also write as another sender. */
export const isUnnamed = (sender: Sender | undefined): boolean => sender !== undefined && !sender.startsWith(NAMED);

/** A replica passes a named sender on as a fourth part of the origin. */
export function withSender(origin: Origin, sender: Sender | undefined): Origin {
  if (sender === undefined || isUnnamed(sender)) return origin;
  const { connection, name, address } = readOrigin(origin);
  return `${inHeader(connection, CONNECTION_MAX)}|${clientLabel(name, address)}${sender}`;
}

export function namedSenderIn(origin: Origin): Sender | undefined {
  const start = origin.lastIndexOf(NAMED);
  return start !== -1 && origin.slice(0, start).split('|').length === 3 ? origin.slice(start) : undefined;
}

/** Undefined for a client of the etcd API, which has only an address. Its concurrent calls have no order. */
export function senderOf(origin: Origin): Sender | undefined {
  const named = namedSenderIn(origin);
  if (named !== undefined) return named;
  const end = origin.indexOf('|');
  if (end > 0) return origin.slice(0, end);
  return readOrigin(origin).address === '' ? ANY_SENDER : undefined;
}
