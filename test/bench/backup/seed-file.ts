/** Writes a snapshot file of many keys directly, in a small part of the time that putting them would take. */
import { randomFillSync } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { TreeWriter } from '../../../store/bolt/tree-writer.js';
import { ExportFile } from '../../../store/etcd-file/export.js';
import { encodeRevisionKey } from '../../../store/etcd-file/layout.js';
import { encode } from '../../../store/etcd-file/messages.js';
import type { ExportTarget } from '../../../store/ports.js';
import { keyAt } from '../tasks.js';

const KEYS_PER_STEP = 4_096;

export async function writeSeedFile(path: string, keys: number, value_bytes: number, keyOf = keyAt): Promise<void> {
  const handle = await open(path, 'w+');
  try {
    const target: ExportTarget = {
      write: async (bytes, at) => void (await handle.write(bytes, 0, bytes.length, at)),
      read: async (into, at) => void (await handle.read(into, 0, into.length, at)),
      step: () => Promise.resolve(),
    };
    const file = new ExportFile(target, 0);
    const tree = file.database.bucket('key');
    const values = Buffer.alloc(KEYS_PER_STEP * value_bytes);
    for (let index = 0; index < keys; await file.step('writing')) {
      randomFillSync(values);
      for (let at = 0; at < values.length && index < keys; at += value_bytes, index++) {
        putKey(tree, index + 2, keyOf(index), values.subarray(at, at + value_bytes));
      }
    }
    await file.finish();
    // Otherwise the first restore would share the disk with these writes.
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function putKey(tree: TreeWriter, revision: number, key: string, value: Buffer): void {
  const fields = { key: Buffer.from(key, 'latin1'), create: revision, mod: revision, version: 1, value };
  tree.put(encodeRevisionKey(revision), encode('KeyValue', fields));
}
