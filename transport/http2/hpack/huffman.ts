/** Decodes HPACK's Huffman code, four bits at a step. A state is an inner node of the code's tree; 0 is the root. */
import { Code, ConnectionError } from '../frames.js';
import { HUFFMAN_LENGTHS } from './tables.js';

const EOS = 256;
const NO_SYMBOL = 257;
const STATES = 256;
const SHORTEST_CODE_BITS = 5;

/** At `2 * state + bit`: the next state, or `~symbol` at a leaf. */
function buildTree(): Int16Array {
  const tree = new Int16Array(2 * STATES);
  const symbols = HUFFMAN_LENGTHS.map((bits, symbol) => ({ bits, symbol })).sort((a, b) => a.bits - b.bits);
  let code = -1;
  let previousBits = 0;
  let states = 1;
  for (const { bits, symbol } of symbols) {
    code = (code + 1) << (bits - previousBits);
    previousBits = bits;
    let state = 0;
    for (let bit = bits - 1; bit > 0; bit--) {
      const edge = 2 * state + ((code >> bit) & 1);
      if (tree[edge] === 0) {
        tree[edge] = states;
        states++;
      }
      state = tree[edge] ?? 0;
    }
    tree[2 * state + (code & 1)] = ~symbol;
  }
  return tree;
}

const tree = buildTree();

/** At `16 * state + four bits`: `256 * symbol + next state`. No code is so short that a step yields two symbols. */
const steps = Int32Array.from({ length: 16 * STATES }, (_, index) => {
  let state = index >> 4;
  let symbol = NO_SYMBOL;
  for (let bit = 3; bit >= 0; bit--) {
    const next = tree[2 * state + ((index >> bit) & 1)] ?? 0;
    if (next < 0) symbol = ~next;
    state = Math.max(next, 0);
  }
  return 256 * symbol + state;
});

/** The states in which a string may end: it may have up to seven bits of padding, all ones. */
function buildEnds(): Uint8Array {
  const ends = new Uint8Array(STATES);
  let state = 0;
  for (let bits = 0; bits < 8; bits++) {
    ends[state] = 1;
    state = tree[2 * state + 1] ?? 0;
  }
  return ends;
}

const mayEnd = buildEnds();

const scratch = Buffer.allocUnsafeSlow(4_096);

export function decodeHuffman(bytes: Buffer, from: number, to: number): string {
  const length_max = Math.ceil(((to - from) * 8) / SHORTEST_CODE_BITS);
  const text = length_max <= scratch.length ? scratch : Buffer.allocUnsafe(length_max);
  let length = 0;
  let state = 0;
  for (let at = from; at < to; at++) {
    for (let shift = 4; shift >= 0; shift -= 4) {
      const step = steps[16 * state + (((bytes[at] ?? 0) >> shift) & 15)] ?? 0;
      const symbol = step >> 8;
      state = step & 255;
      if (symbol === EOS) throw new ConnectionError(Code.COMPRESSION_ERROR, 'a string must not contain EOS');
      if (symbol < EOS) {
        text[length] = symbol;
        length++;
      }
    }
  }
  if (!mayEnd[state])
    throw new ConnectionError(Code.COMPRESSION_ERROR, "a string's padding must be at most 7 bits, all set to 1");
  return text.toString('latin1', 0, length);
}
