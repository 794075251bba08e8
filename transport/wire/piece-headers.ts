/** The NATS headers that mark a message as one piece of a large answer or request. */
import { limits } from '../../common/limits.js';
import { crc32 } from './crc32.js';
import { addPiece, type Assembly, type Piece } from './pieces.js';
import type { LinkMessage } from '../ports/link.js';
import { encodeWatchRequest } from './watch-requests.js';
import { headerNames } from './codec.js';

type Headers = ReadonlyMap<string, string>;

/**
 * Flow control does not ask for smaller pieces. Their number is fixed before the link is known, and more of them would
 * slow a fast link down.
 */
export const PIECE_BYTES_MIN = 64 * 1024;
/** A smaller request or response does not wait for flow control. */
export const BULK_BYTES_MIN = 4 * 1024;

export const partsOf = (body: Uint8Array, part_bytes: number): readonly Uint8Array[] =>
  Array.from({ length: Math.ceil(body.length / part_bytes) }, (_, index) =>
    body.subarray(index * part_bytes, (index + 1) * part_bytes),
  );

export const pieceHeaders = (number: number, total: number, bytes: Uint8Array): ReadonlyMap<string, string> =>
  new Map([
    [headerNames.piece, `${number}/${total}`],
    [headerNames.pieceCrc, crc32(bytes).toString(16).padStart(8, '0')],
  ]);

/** Adds a serial number to the headers of each piece that answers one request. */
export function pieceNumbering(newSender: () => string): (headers: Headers) => Headers {
  let sender: string | undefined;
  let count = 0;
  return (headers) => {
    if (!headers.has(headerNames.piece)) return headers;
    sender ??= newSender();
    count++;
    return new Map([...headers, [headerNames.pieceSerial, `${sender}-${count}`]]);
  };
}

/**
 * [safety] A piece that another subscriber repeats may arrive amid a later message, and would be mistaken for a part of
 * it.
 */
export function isRepeat(serial: string, latest: string): boolean {
  const [sender, count] = serial.split('-');
  const [latestSender, latestCount] = latest.split('-');
  return sender === latestSender && Number(count) <= Number(latestCount);
}

/** Returns the whole message once its last piece has arrived, and the pieces of one that is incomplete. */
export function wholeOf(
  message: LinkMessage,
  before: Assembly | undefined,
): { readonly whole: LinkMessage | undefined; readonly assembly: Assembly | undefined } {
  const piece = pieceIn(message);
  if (piece === undefined) return { whole: message, assembly: before };
  const assembled = addPiece(before, piece, limits.answer_bytes_max);
  return {
    whole: assembled.state === 'whole' ? { ...message, body: assembled.bytes } : undefined,
    assembly: assembled.state === 'more' ? assembled.assembly : undefined,
  };
}

/** Undefined for a message that is whole, as most are. */
export function pieceOf(header: (name: string) => string, bytes: Uint8Array): Piece | undefined {
  const text = header(headerNames.piece);
  if (text === '') return undefined;
  const [number, total] = text.split('/').map(Number);
  return { number: number ?? 0, total: total ?? 0, crc: parseInt(header(headerNames.pieceCrc), 16), bytes };
}

const pieceIn = ({ headers, body }: LinkMessage): Piece | undefined => pieceOf((name) => headers.get(name) ?? '', body);

/** Acknowledges one piece of a large answer. A sender that wants this sends no faster than the client reads. */
export const acknowledgement = (message: LinkMessage): Uint8Array =>
  encodeWatchRequest({ type: 'acknowledge', number: pieceIn(message)?.number ?? 1 }, 'msgpack');
