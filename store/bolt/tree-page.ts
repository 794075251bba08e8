/** One leaf or branch page of a file that is being read, checked before any of it is used. */
import { ENTRY_BYTES, KEY_BYTES_MAX, PAGE_HEAD, pageKinds, readUint64, type Refuse } from './format.js';

export interface TreePage {
  readonly isLeaf: boolean;
  readonly entries: number;
  /** The buffer is never reused, so views of it stay valid. */
  readonly bytes: Buffer;
  /** Key n starts at `bounds[2n]`. Its value starts at `bounds[2n + 1]`, and ends at `bounds[2n + 2]`. */
  readonly bounds: readonly number[];
}

export const keyOf = ({ bytes, bounds }: TreePage, n: number): Buffer =>
  bytes.subarray(bounds[2 * n], bounds[2 * n + 1]);

export const valueOf = ({ bytes, bounds }: TreePage, n: number): Buffer =>
  bytes.subarray(bounds[2 * n + 1], bounds[2 * n + 2]);

export const childOf = ({ bytes }: TreePage, n: number): number => readUint64(bytes, PAGE_HEAD + n * ENTRY_BYTES + 8);

/**
 * `load` returns at least the given number of bytes from the page's start, or throws. Only the bytes that the entries
 * use are loaded, so a wrong overflow count costs no memory. Every leaf entry must have `entryFlags`.
 */
export function decodeTreePage(load: (bytes: number) => Buffer, entryFlags: number, refuse: Refuse): TreePage {
  const head = load(PAGE_HEAD);
  const kind = head.readUInt16LE(8);
  const isLeaf = kind === pageKinds.leaf;
  if (!isLeaf && kind !== pageKinds.branch) refuse(`is of kind ${kind}, not a branch (1) or a leaf (2)`);
  const entries = head.readUInt16LE(10);
  if (!isLeaf && entries === 0) refuse('is a branch without children');
  let end = PAGE_HEAD + entries * ENTRY_BYTES;
  const table = load(end);
  const bounds = [end];
  for (let n = 0; n < entries; n++) {
    const entry = PAGE_HEAD + n * ENTRY_BYTES;
    if (isLeaf && table.readUInt32LE(entry) !== entryFlags) {
      refuse(`has flags ${table.readUInt32LE(entry)} in entry ${n}, not ${entryFlags}`);
    }
    const fields = isLeaf ? entry + 4 : entry;
    const start = entry + table.readUInt32LE(fields);
    const length = table.readUInt32LE(fields + 4);
    if (start !== end) refuse(`has key ${n} at byte ${start}, not at ${end}`);
    if (length === 0 || length > KEY_BYTES_MAX) refuse(`has a key of ${length} bytes, not 1 to ${KEY_BYTES_MAX}`);
    end = start + length + (isLeaf ? table.readUInt32LE(entry + 12) : 0);
    bounds.push(start + length, end);
  }
  const page = { isLeaf, entries, bytes: load(end), bounds };
  checkOrder(page, refuse);
  return page;
}

function checkOrder({ entries, bytes, bounds }: TreePage, refuse: Refuse): void {
  for (let n = 1; n < entries; n++) {
    const a = bounds[2 * n - 2] as number;
    const b = bounds[2 * n] as number;
    if (bytes.compare(bytes, b, bounds[2 * n + 1], a, bounds[2 * n - 1]) < 0) continue;
    refuse(`has key ${n} out of order`);
  }
}
