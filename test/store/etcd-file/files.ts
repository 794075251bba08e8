/** etcd files for tests: exported from a store, built from entries, and one that etcd 3.4 to 3.7 are known to serve. */
import { createHash } from 'node:crypto';
import { BadFileError, type Refuse } from '../../../store/bolt/format.js';
import { BoltReader } from '../../../store/bolt/reader.js';
import { BoltWriter } from '../../../store/bolt/writer.js';
import { contentsOf, type EtcdContents } from '../../../store/etcd-file/contents.js';
import type { ExportTarget, KvStore } from '../../../store/ports.js';

export type Buckets = Record<string, readonly (readonly [key: Uint8Array | string, value: Uint8Array | string])[]>;

export const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

export const withHash = (bytes: Uint8Array): Buffer =>
  Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]);

/** The entries of each bucket must be in key order. */
export function boltBytes(buckets: Buckets): Buffer {
  const writer = new BoltWriter();
  for (const [name, entries] of Object.entries(buckets)) {
    const tree = writer.bucket(name);
    for (const [key, value] of entries) tree.put(Buffer.from(key), Buffer.from(value));
  }
  return Buffer.concat([writer.finish(), writer.output.take().bytes]);
}

/** Revision 2 puts a=1 with lease 0x1234 (600 s) and b=2; revision 3 deletes b. */
export const workedExample = (): Buffer =>
  withHash(
    boltBytes({
      key: [
        [hex('0000000000000002 5f 0000000000000000'), hex('0a0161 1002 1802 2001 2a0131 30b424')],
        [hex('0000000000000002 5f 0000000000000001'), hex('0a0162 1002 1802 2001 2a0132')],
        [hex('0000000000000003 5f 0000000000000000 74'), hex('0a0162')],
      ],
      lease: [[hex('0000000000001234'), hex('08b424 10d804')]],
      meta: [],
    }),
  );

export class MemoryTarget implements ExportTarget {
  bytes = Buffer.alloc(0);

  constructor(readonly step: ExportTarget['step'] = async () => undefined) {}

  async write(bytes: Uint8Array, at: number): Promise<void> {
    if (at + bytes.length > this.bytes.length) this.bytes = Buffer.concat([this.bytes], at + bytes.length);
    this.bytes.set(bytes, at);
  }

  async read(into: Uint8Array, at: number): Promise<void> {
    this.bytes.copy(into, 0, at);
  }
}

export async function exportBytes(store: KvStore, step?: ExportTarget['step']): Promise<Buffer> {
  const target = new MemoryTarget(step);
  await store.exportEtcdFile(target);
  return target.bytes;
}

const refuse: Refuse = (reason) => {
  throw new BadFileError(`file ${reason}`);
};

export const readBolt = (bytes: Buffer): BoltReader =>
  new BoltReader({ size: bytes.length, read: (at, length) => bytes.subarray(at, at + length), refuse });

export const readContents = (bytes: Buffer): EtcdContents => contentsOf(readBolt(bytes), refuse);

/** Each change as a line: `main.sub key=value cCREATE vVERSION lLEASE`, or `main.sub key deleted`. */
export function changesOf(file: EtcdContents): string[] {
  const lines = [];
  for (const cursor = file.history(); cursor.next();) {
    const { main, sub, kv } = cursor;
    const { create_revision, version, lease } = kv;
    const change = `${main}.${sub} ${Buffer.from(kv.key).toString('latin1')}`;
    const value = Buffer.from(kv.value).toString('latin1');
    lines.push(cursor.tombstone ? `${change} deleted` : `${change}=${value} c${create_revision} v${version} l${lease}`);
  }
  return lines;
}
