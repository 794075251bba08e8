/** A list of pairs that may be larger than memory. All but its last block wait in a temporary file. */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { pairBytes } from '../../../../common/api/sizes.js';
import { CommandFailure, exitCodes } from '../../command-error.js';

const BLOCK_BYTES = 1024 * 1024;
/** About the memory that a pair takes beside its bytes. */
const OVERHEAD_BYTES = 256;

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** When the key expires, by `realClock.now_ms`. */
  readonly expires_ms?: number | undefined;
}

export class Spool<Item extends Pair> implements Iterable<Item> {
  #length = 0;
  #lastBlock: Item[] = [];
  #lastBlock_bytes = 0;
  #file: number | undefined;
  readonly #blockSizes: number[] = [];

  get length(): number {
    return this.#length;
  }

  add(item: Item): void {
    this.#length += 1;
    this.#lastBlock.push(item);
    this.#lastBlock_bytes += OVERHEAD_BYTES + pairBytes(item);
    if (this.#lastBlock_bytes >= BLOCK_BYTES) this.#writeBlock();
  }

  *[Symbol.iterator](): Iterator<Item> {
    let position = 0;
    for (const size of this.#blockSizes) {
      const block = Buffer.alloc(size);
      readSync(this.#file as number, block, 0, size, position);
      position += size;
      yield* deserialize(block) as Item[];
    }
    yield* this.#lastBlock;
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
  }

  #writeBlock(): void {
    const block = serialize(this.#lastBlock);
    try {
      this.#file ??= openNamelessFile();
      writeFileSync(this.#file, block);
    } catch (error) {
      const problem = `cannot write a temporary file in ${tmpdir()}: ${(error as Error).message}`;
      throw new CommandFailure(exitCodes.io, `${problem}; set TMPDIR to a directory with free space`);
    }
    this.#blockSizes.push(block.length);
    this.#lastBlock = [];
    this.#lastBlock_bytes = 0;
  }
}

/** The values may be secrets. A file without a name disappears however the process exits. */
function openNamelessFile(): number {
  const path = join(tmpdir(), `quoratectl-${randomUUID()}`);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  return file;
}
