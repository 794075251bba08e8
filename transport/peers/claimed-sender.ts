/** Reads the sender's name from a frame whose signature is wrong, so that the operator knows where to look. */
import { isMemberName } from '../../common/api/members.js';
import { MalformedError, unpack } from '../../common/decoding/msgpack-decode.js';
import { PREFIX_BYTES } from './frame-auth.js';

/** More than a head with the longest names. */
const HEAD_BYTES_MAX = 512;
const NAME_AT = 4;

/** [safety] Anybody can have written the name. It is for logs and reports, and no decision may rest on it. */
export function claimedSender(frame: Uint8Array): string | undefined {
  const length = ((frame[1] ?? 0) << 8) + (frame[2] ?? 0);
  if (length > HEAD_BYTES_MAX) return undefined;
  try {
    const head = unpack(frame.subarray(PREFIX_BYTES, PREFIX_BYTES + length));
    const name: unknown = Array.isArray(head) ? head[NAME_AT] : undefined;
    return typeof name === 'string' && isMemberName(name) ? name : undefined;
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
