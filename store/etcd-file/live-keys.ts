/**
 * Counts the keys that exist after a series of puts and deletions. It keeps a 62-bit fingerprint of each in a hash
 * table, 11 to 22 bytes a key. With ten million keys, about one count in 100,000 is short by one.
 */

/** The lowest bits of a slot's second word. */
const USED = 2;
const LIVE = 1;
const LOAD_MAX = 0.75;

export class LiveKeys {
  count = 0;
  #used = 0;
  /** Two words a slot. */
  #table = new Int32Array(1024);

  set(bytes: Uint8Array, start: number, end: number, isLive: boolean): void {
    let first = 0x243f6a88;
    let second = end - start;
    for (let at = start; at < end; at++) {
      first = Math.imul(first ^ (bytes[at] as number), 0x85ebca6b);
      first ^= first >>> 15;
      second = Math.imul(second + first, 0xc2b2ae35);
      second ^= second >>> 13;
      first = (first + second) | 0;
    }
    second = ((second | USED) & ~LIVE) | (isLive ? LIVE : 0);
    const before = this.#swap(first, second);
    this.count += (second & LIVE) - (before & LIVE);
    if (before !== 0) return;
    this.#used++;
    if (this.#used > (this.#table.length / 2) * LOAD_MAX) this.#grow();
  }

  /** Stores a fingerprint, and returns the second word that its slot had. */
  #swap(first: number, second: number): number {
    const table = this.#table;
    const mask = table.length - 2;
    for (let at = first & mask; ; at = (at + 2) & mask) {
      const before = table[at + 1] as number;
      if (before !== 0 && (table[at] !== first || (before | LIVE) !== (second | LIVE))) continue;
      table[at] = first;
      table[at + 1] = second;
      return before;
    }
  }

  #grow(): void {
    const old = this.#table;
    this.#table = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== 0) this.#swap(old[at] as number, old[at + 1] as number);
    }
  }
}
