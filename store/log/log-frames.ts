/**
 * A frame holds one batch of log records. It is written and synced as a unit, and verified when it is read.
 *
 *   0 magic | 4 segment | 8 sequence (8) | 16 length | 20 previous
 *   24 crc of the payload | 28 crc of the head | 32 payload
 *
 * The CRCs form a chain. The payload's CRC is seeded with `previous`, the head CRC of the preceding frame, and the head
 * CRC covers the whole head. An altered, missing or misplaced frame breaks the chain. A head can be verified on its
 * own, and sequence numbers are unique within a log, so recovery can find a later frame after a broken one.
 */
import { crc32c } from '@node-rs/crc32';
import { putUint32, putUint64, takeUint64 } from '../../common/base/bytes.js';

export const FRAME_HEAD = 32;
const MAGIC = Buffer.from('QRB1', 'latin1');

/** The segment, sequence number and chain value of the next frame. */
export interface FramePosition {
  readonly segment: number;
  readonly sequence: number;
  readonly chain: number;
}

export interface Frame {
  readonly segment: number;
  readonly sequence: number;
  readonly length: number;
  readonly previous: number;
  readonly payloadCrc: number;
  /** The value that the next frame must have as `previous`. */
  readonly chain: number;
}

/** Writes the frame's head in front of its payload in `bytes`. Returns the next frame's `previous`. */
export function sealFrame(bytes: Buffer, position: FramePosition): number {
  bytes.set(MAGIC);
  putUint32(bytes, 4, position.segment);
  putUint64(bytes, 8, position.sequence);
  putUint32(bytes, 16, bytes.length - FRAME_HEAD);
  putUint32(bytes, 20, position.chain);
  putUint32(bytes, 24, crc32c(bytes.subarray(FRAME_HEAD), position.chain));
  const chain = crc32c(bytes.subarray(0, 28));
  putUint32(bytes, 28, chain);
  return chain;
}

/** The frame at `at` if its head is intact. The payload is not verified. */
export function frameAt(bytes: Buffer, at: number): Frame | undefined {
  if (at + FRAME_HEAD > bytes.length || MAGIC.compare(bytes, at, at + 4) !== 0) return undefined;
  const chain = bytes.readUInt32BE(at + 28);
  if (crc32c(bytes.subarray(at, at + 28)) !== chain) return undefined;
  return {
    segment: bytes.readUInt32BE(at + 4),
    sequence: takeUint64(bytes, at + 8),
    length: bytes.readUInt32BE(at + 16),
    previous: bytes.readUInt32BE(at + 20),
    payloadCrc: bytes.readUInt32BE(at + 24),
    chain,
  };
}

/** The payload of the frame at `at`, or undefined if it does not match its checksum. */
export function payloadOf(bytes: Buffer, at: number, frame: Frame): Buffer | undefined {
  const payload = bytes.subarray(at + FRAME_HEAD, at + FRAME_HEAD + frame.length);
  return payload.length === frame.length && crc32c(payload, frame.previous) === frame.payloadCrc ? payload : undefined;
}

/** The offset of the first frame at or after `from` with this segment and at least this sequence number. */
export function findFrame(bytes: Buffer, from: number, segment: number, sequence_min: number): number | undefined {
  for (let at = bytes.indexOf(MAGIC, from); at !== -1; at = bytes.indexOf(MAGIC, at + 1)) {
    const frame = frameAt(bytes, at);
    if (frame !== undefined && frame.segment === segment && frame.sequence >= sequence_min) return at;
  }
  return undefined;
}

const ZEROS = Buffer.alloc(64 * 1024);

export function isZero(bytes: Buffer, from: number): boolean {
  for (let at = from; at < bytes.length; at += ZEROS.length) {
    const end = Math.min(bytes.length, at + ZEROS.length);
    if (ZEROS.compare(bytes, at, end, 0, end - at) !== 0) return false;
  }
  return true;
}
