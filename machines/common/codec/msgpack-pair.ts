/** The field names of a key-value pair in MessagePack. Long answers are made of pairs, so they have a shortcut. */
import { fromText } from '../bytes.js';

export const PAIR_FIELDS = ['key', 'create_revision', 'mod_revision', 'version', 'value', 'lease'] as const;
export const PAIR_TYPE = 0x80 | PAIR_FIELDS.length;

/** An encoded name, which is written and compared four bytes at a time. The last word may overlap the one before. */
export class PackedName {
  readonly length: number;
  readonly #words: Int32Array;

  constructor(name: string) {
    const view = new DataView(Uint8Array.of(0xa0 | name.length, ...fromText(name)).buffer);
    this.length = view.byteLength;
    this.#words = Int32Array.from({ length: Math.ceil(this.length / 4) }, (_, n) => view.getInt32(this.#offset(n)));
  }

  write(view: DataView, at: number): void {
    for (let n = 0; n < this.#words.length; n++) view.setInt32(at + this.#offset(n), this.#words[n] as number);
  }

  /** `view` must reach to the name's end. */
  isAt(view: DataView, at: number): boolean {
    for (let n = 0; n < this.#words.length; n++)
      if (view.getInt32(at + this.#offset(n)) !== this.#words[n]) return false;
    return true;
  }

  #offset(word: number): number {
    return Math.min(4 * word, this.length - 4);
  }
}

export const pairNames = PAIR_FIELDS.map((name) => new PackedName(name));
