/** Signs and verifies peer messages with the cluster key: an HMAC-SHA256 at their end. */
import { createHmac, timingSafeEqual } from 'node:crypto';

export const SIGNATURE_BYTES = 32;

/** Signs all but the last SIGNATURE_BYTES, and puts the signature there. */
export function signInPlace(key: Uint8Array, bytes: Uint8Array): void {
  bytes.set(signatureOf(key, bytes.subarray(0, -SIGNATURE_BYTES)), bytes.length - SIGNATURE_BYTES);
}

/** The content without its signature; undefined if the signature is invalid. */
export function signedContent(key: Uint8Array, bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < SIGNATURE_BYTES) return undefined;
  const content = bytes.subarray(0, -SIGNATURE_BYTES);
  return timingSafeEqual(signatureOf(key, content), bytes.subarray(-SIGNATURE_BYTES)) ? content : undefined;
}

const signatureOf = (key: Uint8Array, bytes: Uint8Array): Uint8Array =>
  createHmac('sha256', key).update(bytes).digest();
