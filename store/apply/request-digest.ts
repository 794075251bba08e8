/**
 * A 53-bit digest of a command, which detects that a request id is reused for a different command.
 * [safety] It is replicated state.
 */
import { crc32c } from '@node-rs/crc32';
import { type Author, type CommandBody, commandOf } from '../../common/operations/commands.js';
import type { Digest } from '../../common/operations/command.js';

const UINT32 = 2 ** 32;

/** [safety] The digest includes the user, so that another user cannot get a recorded result by repeating the id. */
export function digestOf(body: CommandBody, author?: Author): number {
  const lanes = new Lanes();
  commandOf(body.type).digest(body, lanes);
  if (author?.type === 'user') lanes.text(author.name);
  return (lanes.a >>> 11) * UINT32 + (lanes.b >>> 0);
}

/** Two 32-bit lanes, mixed differently. Enough to catch a client's bug; not secure against an adversary. */
class Lanes implements Digest {
  a = 0x9dc5;
  b = 0x1b3;

  number(value: number): this {
    return this.#mix(value | 0).#mix(Math.floor(value / UINT32) | 0);
  }

  bigint(value: bigint): this {
    return value === 0n ? this.#mix(0) : this.text(value.toString());
  }

  bytes(value: Uint8Array): this {
    this.#mix(value.length);
    return value.length === 0 ? this : this.#mix(crc32c(value) | 0);
  }

  text(value: string): this {
    return this.#mix(value.length).#mix(crc32c(value) | 0);
  }

  #mix(word: number): this {
    this.a = Math.imul(this.a ^ word, 0x9e3779b1);
    this.a ^= this.a >>> 15;
    this.b = Math.imul((this.b + word) ^ (this.b >>> 13), 0x85ebca6b);
    return this;
  }
}
