/** The field names of a key-value pair in MessagePack. Long answers are made of pairs, so they have a shortcut. */
import { fromText } from '../base/bytes.js';

const PAIR_FIELDS = ['key', 'create_revision', 'mod_revision', 'version', 'value', 'lease'] as const;
export const PAIR_TYPE = 0x80 | PAIR_FIELDS.length;

/** A pair as a value to encode. Its class tells the encoder that it has just these fields, in this order. */
export class PairFields {
  constructor(
    readonly key: Uint8Array,
    readonly create_revision: number,
    readonly mod_revision: number,
    readonly version: number,
    readonly value: Uint8Array,
    readonly lease: bigint,
  ) {}
}

/**
 * An encoded name of 4 to 16 bytes, which is written and compared as two words that may overlap. Words of 8 bytes are
 * read as floats: those that names make are neither NaN nor zero, so they are equal only if their bytes are.
 */
export class PackedName {
  readonly length: number;
  readonly #head: number;
  readonly #tail: number;

  constructor(name: string) {
    const view = new DataView(Uint8Array.of(0xa0 | name.length, ...fromText(name)).buffer);
    const length = (this.length = view.byteLength);
    this.#head = length < 8 ? view.getInt32(0) : view.getFloat64(0);
    this.#tail = length < 8 ? view.getInt32(length - 4) : view.getFloat64(length - 8);
  }

  write(view: DataView, at: number): void {
    if (this.length < 8) {
      view.setInt32(at, this.#head);
      view.setInt32(at + this.length - 4, this.#tail);
    } else {
      view.setFloat64(at, this.#head);
      view.setFloat64(at + this.length - 8, this.#tail);
    }
  }

  /** `view` must reach to the name's end. */
  isAt(view: DataView, at: number): boolean {
    return this.length < 8
      ? view.getInt32(at) === this.#head && view.getInt32(at + this.length - 4) === this.#tail
      : view.getFloat64(at) === this.#head && view.getFloat64(at + this.length - 8) === this.#tail;
  }
}

export const pairNames = PAIR_FIELDS.map((name) => new PackedName(name));
