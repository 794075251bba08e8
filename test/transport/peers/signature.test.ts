/** Signatures are plain HMAC-SHA256, whatever the lengths of key and message. */
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';
import { SIGNATURE_BYTES, signedContent, signInPlace } from '../../../transport/peers/signature.js';

const patterned = (length: number): Uint8Array => Uint8Array.from({ length }, (_, i) => i * 37 + length);

test("a signature equals OpenSSL's HMAC, and covers the message from end to end", () => {
  for (const key of [1, 32, 63, 64, 65, 200].map(patterned)) {
    for (const length of [0, 1, 55, 56, 64, 1_000]) {
      const message = patterned(length + SIGNATURE_BYTES);
      const content = message.slice(0, length);
      signInPlace(key, message);
      assert.deepEqual(Buffer.from(message.subarray(length)), createHmac('sha256', key).update(content).digest());
      assert.deepEqual(signedContent(key, message), content);
      for (const at of [0, length - 1, length, -1]) {
        assert.equal(signedContent(key, message.with(at, (message.at(at) ?? 0) ^ 1)), undefined);
      }
    }
  }
});
