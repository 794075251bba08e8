/** Which client a request comes from. [safety] Clients say this themselves, so it gives no right. */

/** `connection|name|address`; each part may be empty. It is one string, because every request carries it. */
export type Origin = string;

const NAME_MAX = 40;
/** An IPv6 address in brackets, and a port. */
const ADDRESS_MAX = 47;
const CONNECTION_MAX = 6;
export const ORIGIN_MAX = CONNECTION_MAX + NAME_MAX + ADDRESS_MAX + 2;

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

/** The NATS connection that has sent a write. The writes of one sender take effect in the order sent. */
export type Sender = string;

/** The message does not show its connection, so it may be any. */
export const ANY_SENDER: Sender = '';

/** Undefined for a client of the etcd API, which has only an address. Its concurrent calls have no order. */
export function senderOf(origin: Origin): Sender | undefined {
  const end = origin.indexOf('|');
  if (end > 0) return origin.slice(0, end);
  return readOrigin(origin).address === '' ? ANY_SENDER : undefined;
}
