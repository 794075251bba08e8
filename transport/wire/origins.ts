/**
 * The header `Quorate-For`, in which an etcd API server names the clients whose requests it passes on. It is
 * `ORDER,ORIGIN,ORIGIN…`, where ORDER has a character for each request, or one for all.
 */
import { namedSenderIn, type Origin, ORIGIN_MAX, SENDER_MAX } from '../../common/api/origin.js';

/** `0` means the sender itself, `1` the first origin, and so on up to `~`. */
const SENDER = 0x30;
const ORIGINS_MAX = 0x7e - SENDER;
/** Members read 8 KiB of headers. */
const BYTES_MAX = 6 * 1024;

type Requests = readonly { readonly origin?: Origin | undefined }[];

/** Empty if no request has an origin. The first origin always fits. Origins beyond `free_bytes` count as the sender. */
export function writeOrigins(requests: Requests, free_bytes = 0): string {
  const first = requests[0]?.origin;
  if (requests.every(({ origin }) => origin === first)) return first === undefined ? '' : `1,${first}`;
  const list_max = Math.min(BYTES_MAX, free_bytes + ORIGIN_MAX) - requests.length;
  const numbers = new Map<Origin | undefined, number>([[undefined, 0]]);
  let order = '';
  let list = '';
  for (const { origin } of requests) {
    if (!numbers.has(origin) && numbers.size <= ORIGINS_MAX && list.length + (origin?.length ?? 0) < list_max) {
      numbers.set(origin, numbers.size);
      list += `,${origin}`;
    }
    order += String.fromCharCode(SENDER + (numbers.get(origin) ?? 0));
  }
  return list === '' ? '' : order + list;
}

/** Returns the origin of the request at each position. A malformed entry counts as the sender. */
export function readOrigins(header: string, sender: Origin): (position: number) => Origin {
  if (header === '') return () => sender;
  const origins = header.split(',', ORIGINS_MAX + 1);
  const [order = ''] = origins.splice(0, 1, sender);
  return (position) =>
    origins[order.charCodeAt(order.length === 1 ? 0 : position) - SENDER]?.slice(0, ORIGIN_MAX + SENDER_MAX) ?? sender;
}

/** [safety] Whether a named sender would not fit into the header. Its next write could then overtake this write. */
export function losesSender(requests: Requests, free_bytes: number): boolean {
  const isNamed = (origin?: Origin): boolean => origin !== undefined && namedSenderIn(origin) !== undefined;
  if (!requests.some(({ origin }) => isNamed(origin))) return false;
  const originAt = readOrigins(writeOrigins(requests, free_bytes), '');
  return requests.some(({ origin }, at) => isNamed(origin) && originAt(at) !== origin);
}
