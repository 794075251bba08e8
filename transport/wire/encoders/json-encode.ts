/**
 * The JSON encoder. Bytes are text where they are UTF-8, and `{"base64":"…"}` where not. 64-bit ids are decimal
 * strings. All else is as from `JSON.stringify`, which would need each key and value as a string first.
 */
import { bytesAsJson, fromText, toText } from '../../../common/base/bytes.js';
import { isBytes } from '../../../common/base/realms.js';
import type { Fields, Value } from '../../../common/decoding/msgpack-decode.js';
import { Encoder, Verbatim } from './encoder.js';

const codeOf = (character: string): number => character.charCodeAt(0);
const QUOTE = codeOf('"');
const BACKSLASH = codeOf('\\');
const COMMA = codeOf(',');
const COLON = codeOf(':');

/** By byte: the letter of its escape of two characters, or 0. */
const ESCAPES = new Uint8Array(256);
for (const character of '"\\\b\f\n\r\t') ESCAPES[codeOf(character)] = JSON.stringify(character).charCodeAt(2);

const WORD_BYTES = 4;
/** A byte times this is a word that has it four times. */
const EACH = 0x01010101;
const HIGH_BITS = 0x80808080 | 0;

/** Sets the high bit of the word's lowest byte that needs an escape, and of none below it. */
function marksOfEscapes(word: number): number {
  const controls = word - 0x20 * EACH;
  const quotes = (word ^ (QUOTE * EACH)) - EACH;
  const backslashes = (word ^ (BACKSLASH * EACH)) - EACH;
  return (controls | quotes | backslashes) & ~word & HIGH_BITS;
}

const bytesBelowMark = (marks: number): number => (31 - Math.clz32(marks & -marks)) >> 3;

/** `JSON.stringify` is faster for longer texts. */
const SHORT_TEXT_MAX = 64;

class JsonEncoder extends Encoder {
  write(value: Value): void {
    if (typeof value === 'string') this.#writeText(value);
    else if (typeof value === 'bigint') this.#writeText(value.toString());
    else if (typeof value === 'number') this.#appendAscii(Number.isFinite(value) ? String(value) : 'null');
    else if (typeof value === 'boolean' || value === null) this.#appendAscii(String(value));
    else if (isBytes(value)) this.#writeBytes(value);
    else if (Array.isArray(value)) this.#writeList(value);
    else if (value instanceof Verbatim) this.append(value.bytes);
    else this.#writeMap(value as Fields);
  }

  beginList(): void {
    this.#appendAscii('[');
  }

  override beginItem(position: number): void {
    if (position > 0) this.appendByte(COMMA);
  }

  override endList(): void {
    this.#appendAscii(']');
  }

  beginMap(): void {
    this.#appendAscii('{');
  }

  beginField(position: number, name: string): void {
    this.beginItem(position);
    this.#writeText(name);
    this.appendByte(COLON);
  }

  override endMap(): void {
    this.#appendAscii('}');
  }

  #writeList(list: readonly Value[]): void {
    this.beginList();
    for (const [position, item] of list.entries()) {
      this.beginItem(position);
      this.write(item);
    }
    this.endList();
  }

  #writeMap(map: Fields): void {
    this.beginMap();
    let position = 0;
    for (const name in map) {
      const value = map[name];
      if (value === undefined || !Object.prototype.hasOwnProperty.call(map, name)) continue;
      this.beginField(position, name);
      this.write(value);
      position++;
    }
    this.endMap();
  }

  #appendAscii(text: string): void {
    const start = this.reserve(text.length);
    for (let i = 0; i < text.length; i++) this.bytes[start + i] = text.charCodeAt(i);
  }

  #writeText(text: string): void {
    const isWritten = text.length <= SHORT_TEXT_MAX && this.#tryPlainText(text);
    if (!isWritten) this.append(fromText(JSON.stringify(text)));
  }

  /** Writes nothing unless the text is ASCII that needs no escape. */
  #tryPlainText(text: string): boolean {
    const start = this.reserve(text.length + 2);
    const { bytes } = this;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code < 0x20 || code > 0x7f || code === QUOTE || code === BACKSLASH) {
        this.end = start;
        return false;
      }
      bytes[start + 1 + i] = code;
    }
    bytes[start] = QUOTE;
    bytes[this.end - 1] = QUOTE;
    return true;
  }

  #writeBytes(value: Uint8Array): void {
    const start = this.end;
    if (this.#tryBytesAsText(value)) return;
    this.end = start;
    this.write(bytesAsJson(value));
  }

  /**
   * Fails unless the value is UTF-8 in which each escape has two characters. It is put at the end of twice its space,
   * and moves to the front a word at a time. So what is written never overtakes what is still to be read.
   */
  #tryBytesAsText(value: Uint8Array): boolean {
    let to = this.reserve(2 * value.length + 3 * WORD_BYTES);
    const { bytes, view } = this;
    const last = this.end - WORD_BYTES;
    let from = last - value.length;
    bytes.set(value, from);
    // A control character after the value stops the loop.
    bytes[last] = 0;
    bytes[to] = QUOTE;
    to++;
    // The first byte beyond ASCII is marked too, so that the value is checked then.
    let unchecked = HIGH_BITS;
    for (;;) {
      const word = view.getInt32(from, true);
      view.setInt32(to, word, true);
      const marks = marksOfEscapes(word) | (word & unchecked);
      if (marks === 0) {
        from += WORD_BYTES;
        to += WORD_BYTES;
        continue;
      }
      const plain = bytesBelowMark(marks);
      from += plain;
      to += plain;
      if (from === last) break;
      const byte = bytes[from] as number;
      const escape = ESCAPES[byte] as number;
      if (escape !== 0) {
        bytes[to] = BACKSLASH;
        bytes[to + 1] = escape;
        from++;
        to += 2;
      } else if (byte > 0x7f && toText(value) !== undefined) unchecked = 0;
      else return false;
    }
    bytes[to] = QUOTE;
    this.end = to + 1;
    return true;
  }
}

export const jsonEncoder: Encoder = new JsonEncoder();
