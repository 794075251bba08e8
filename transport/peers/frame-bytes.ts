/** Allocates outgoing frames. */

/** Bytes that the caller must fill completely. Small ones come from a pool: an ArrayBuffer each is costly. */
export function allocateFrame(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  return new Uint8Array(buffer, byteOffset, length);
}
