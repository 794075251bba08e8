/** Signs and verifies peer messages with the cluster key: an HMAC-SHA256 at their end. */
import { createHmac, createSecretKey, hash, type KeyObject, timingSafeEqual } from 'node:crypto';

export const SIGNATURE_BYTES = 32;
const BLOCK_BYTES = 64;
/** Up to this size, setting up an `Hmac` object costs more than copying the message behind the padded key. */
const SMALL_BYTES = 16 * 1024;

export interface SigningKey {
  readonly secret: KeyObject;
  /** The two padded keys of RFC 2104, each followed by space for what is hashed with it. */
  readonly inner: Uint8Array;
  readonly outer: Buffer;
}

export function keyOf(secret: Uint8Array | null): SigningKey | null {
  if (secret === null) return null;
  const block = secret.length > BLOCK_BYTES ? hash('sha256', secret, 'buffer') : secret;
  const padded = (pad: number, space: number): Uint8Array => {
    const bytes = new Uint8Array(BLOCK_BYTES + space);
    for (let i = 0; i < BLOCK_BYTES; i++) bytes[i] = (block[i] ?? 0) ^ pad;
    return bytes;
  };
  const outer = Buffer.from(padded(0x5c, SIGNATURE_BYTES).buffer);
  return { secret: createSecretKey(secret), inner: padded(0x36, SMALL_BYTES), outer };
}

/** Signs all but the last SIGNATURE_BYTES, and puts the signature there. */
export function signInPlace(key: SigningKey, bytes: Uint8Array): void {
  bytes.set(signatureOf(key, bytes.subarray(0, -SIGNATURE_BYTES)), bytes.length - SIGNATURE_BYTES);
}

/** The content without its signature; undefined if the signature is invalid. */
export function signedContent(key: SigningKey, bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < SIGNATURE_BYTES) return undefined;
  const content = bytes.subarray(0, -SIGNATURE_BYTES);
  return timingSafeEqual(signatureOf(key, content), bytes.subarray(-SIGNATURE_BYTES)) ? content : undefined;
}

const signature = Buffer.alloc(SIGNATURE_BYTES);

/** Valid until the next call. Digests are taken as strings, which need no memory outside the heap. */
function signatureOf({ secret, inner, outer }: SigningKey, bytes: Uint8Array): Uint8Array {
  if (bytes.length > SMALL_BYTES) return createHmac('sha256', secret).update(bytes).digest();
  inner.set(bytes, BLOCK_BYTES);
  outer.write(hash('sha256', inner.subarray(0, BLOCK_BYTES + bytes.length), 'binary'), BLOCK_BYTES, 'binary');
  signature.write(hash('sha256', outer, 'binary'), 'binary');
  return signature;
}
