/** Small write-ahead logs in etcd's format. */
import { hex } from '../etcd-file/files.js';

export const PUT = '2203 0a0161 a20600';

export const walName = (first: number): string =>
  `${first.toString(16).padStart(16, '0')}-`.repeat(2).replace(/-$/, '.wal');

/** Each entry is an index below 128, and a request in hex. */
export function walBytes(entries: readonly (readonly [index: number, request: string])[]): Buffer {
  const frames = entries.map(([index, request]) => {
    const entry = [0x08, 0, 0x10, 1, 0x18, index, 0x22, hex(request).length, ...hex(request)];
    const record = [0x08, 2, 0x10, 0, 0x1a, entry.length, ...entry];
    const padding = -record.length & 7;
    return Buffer.of(record.length, 0, 0, 0, 0, 0, 0, padding && 0x80 + padding, ...record, ...Buffer.alloc(padding));
  });
  return Buffer.concat([...frames, Buffer.alloc(16)]);
}
