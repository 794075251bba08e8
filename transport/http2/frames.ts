/** The numbers of HTTP/2 (RFC 9113), and its control frames as bytes. */

export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
export const EMPTY: Buffer = Buffer.alloc(0);
export const FRAME_HEADER_BYTES = 9;
/** The protocol's default, which this server keeps in both directions. */
export const FRAME_BYTES_MAX = 16_384;
export const DEFAULT_WINDOW = 65_535;
export const DEFAULT_TABLE_BYTES = 4_096;
/** The largest window and the largest stream id. */
export const UINT31_MAX = 0x7fff_ffff;

export const Type = {
  DATA: 0,
  HEADERS: 1,
  PRIORITY: 2,
  RST_STREAM: 3,
  SETTINGS: 4,
  PUSH_PROMISE: 5,
  PING: 6,
  GOAWAY: 7,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
} as const;

export const Flag = { END_STREAM: 1, ACK: 1, END_HEADERS: 4, PADDED: 8, PRIORITY: 32 } as const;

export const Setting = {
  HEADER_TABLE_SIZE: 1,
  ENABLE_PUSH: 2,
  MAX_CONCURRENT_STREAMS: 3,
  INITIAL_WINDOW_SIZE: 4,
  MAX_FRAME_SIZE: 5,
} as const;

export const Code = {
  NO_ERROR: 0,
  PROTOCOL_ERROR: 1,
  INTERNAL_ERROR: 2,
  FLOW_CONTROL_ERROR: 3,
  STREAM_CLOSED: 5,
  FRAME_SIZE_ERROR: 6,
  REFUSED_STREAM: 7,
  CANCEL: 8,
  COMPRESSION_ERROR: 9,
  ENHANCE_YOUR_CALM: 11,
} as const;

/** A received frame. Its payload is `bytes` from `from` up to `to`, which saves making a view of each. */
export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly bytes: Buffer;
  from: number;
  to: number;
}

/** A fault of the client that ends its connection. The client gets the message in GOAWAY. */
export class ConnectionError extends Error {
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }
}

export const protocolError = (message: string): ConnectionError => new ConnectionError(Code.PROTOCOL_ERROR, message);

export function encodeFrame(type: number, flags: number, id: number, payload: Uint8Array = EMPTY): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + payload.length);
  frame.writeUInt32BE(payload.length * 256 + type, 0);
  frame[4] = flags;
  frame.writeUInt32BE(id, 5);
  frame.set(payload, FRAME_HEADER_BYTES);
  return frame;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export const resetFrame = (id: number, code: number): Buffer => encodeFrame(Type.RST_STREAM, 0, id, uint32(code));

export const windowFrame = (id: number, bytes: number): Buffer => encodeFrame(Type.WINDOW_UPDATE, 0, id, uint32(bytes));

export const goAwayFrame = (lastId: number, code: number, reason: string): Buffer =>
  encodeFrame(Type.GOAWAY, 0, 0, Buffer.concat([uint32(lastId), uint32(code), Buffer.from(reason)]));
