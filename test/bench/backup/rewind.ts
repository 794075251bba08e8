/** The time and memory of `quorate restore` from a backup and an archive. The input files are written directly. */
import { execFile } from 'node:child_process';
import { randomFillSync } from 'node:crypto';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { program } from '../../../cli/up/node-process.js';
import { hex16 } from '../../../common/base/bytes.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { BlockEncoder } from '../../../store/archive/blocks.js';
import { archiveName } from '../../../store/archive/names.js';
import { encodeRecord, tombstoneOf } from '../../../store/state/revision-record.js';
import { keyAt } from '../tasks.js';
import { directoryOnDisk, removeDirectory } from '../../support/directories.js';
import { toolEnvironment } from '../../support/etcd.js';
import { writeSeedFile } from './seed-file.js';

const CLUSTER = 1n as ClusterId;
const MEMBERS = ['n1', 'n2', 'n3'];
const VALUE_BYTES = 100;
const REVISIONS_PER_BLOCK = 500;
const PRINT_PEAK = "data:text/javascript,process.on('exit',()=>console.log('peak',process.resourceUsage().maxRSS))";

type RecordAt = (index: number, revision: number, value: Uint8Array) => Uint8Array;

const overwritten: RecordAt = (index, mod_revision, value) => {
  const kv = { key: Buffer.from(keyAt(index)), value, create_revision: index + 2, mod_revision, version: 2, lease: 0n };
  return encodeRecord({ tombstone: false, kv });
};

const shortLived: RecordAt = (index, revision, value) => {
  const kv = tombstoneOf(Buffer.from(`short/${Math.floor(index / 2)}`), revision);
  if (index % 2 === 1) return encodeRecord({ tombstone: true, kv });
  return encodeRecord({ tombstone: false, kv: { ...kv, value, create_revision: revision, version: 1 } });
};

export async function benchRewind(keys: number): Promise<string> {
  const directory = directoryOnDisk();
  try {
    await writeSeedFile(join(directory, `1970-01-01T000000Z-${hex16(CLUSTER)}-n1-r${keys + 1}.db`), keys, VALUE_BYTES);
    writeArchive(directory, keys + 2, keys, overwritten);
    const first = await measure(directory, keys);
    writeArchive(directory, 2 * keys + 2, 2 * keys, shortLived);
    const [once, twice] = [keys, 2 * keys].map((count) => count.toLocaleString('en'));
    return `
One member restores ${once} keys of ${VALUE_BYTES} B from a backup and the archives of three members.

| archived changes | time, s | peak memory, MiB |
|---|---|---|
| ${once} puts | ${first} |
| also ${twice} puts and deletes of short-lived keys | ${await measure(directory, keys)} |
`;
  } finally {
    removeDirectory(directory);
  }
}

function writeArchive(directory: string, first: number, count: number, recordAt: RecordAt): void {
  const encoder = new BlockEncoder(CLUSTER);
  const values = Buffer.alloc(REVISIONS_PER_BLOCK * VALUE_BYTES);
  for (let done = 0; done < count; done += REVISIONS_PER_BLOCK) {
    randomFillSync(values);
    const revisions = Array.from({ length: Math.min(REVISIONS_PER_BLOCK, count - done) }, (_, at) => {
      const revision = first + done + at;
      const record = recordAt(done + at, revision, values.subarray(at * VALUE_BYTES, (at + 1) * VALUE_BYTES));
      return { revision, time_ms: 2 * revision, late: false, records: [record], leases: [] };
    });
    for (const block of encoder.encode(revisions)) {
      for (const name of MEMBERS) appendFileSync(join(directory, archiveName(CLUSTER, name, 2 * first, first)), block);
    }
  }
}

/** Two cells of the table. */
async function measure(directory: string, keys: number): Promise<string> {
  const data = join(directory, 'restored');
  const words = ['--import', PRINT_PEAK, program, 'restore', directory, '--name=n1', `--data-dir=${data}`];
  const began_ms = performance.now();
  const { stdout } = await promisify(execFile)(process.execPath, words, { env: toolEnvironment });
  const seconds = (performance.now() - began_ms) / 1000;
  if (Number(/keys +(\d+)/.exec(stdout)?.[1]) !== keys) throw new Error(`${keys} keys were expected:\n${stdout}`);
  rmSync(data, { recursive: true });
  return `${seconds.toFixed(1)} | ${Math.round(Number(/peak (\d+)/.exec(stdout)?.[1]) / 1024)}`;
}
