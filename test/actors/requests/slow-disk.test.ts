/** How many syncs of a slow disk a modest client's put waits for, while another client loads data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { fromText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import type { Disk } from '../../../store/engine/ports.js';
import { RaftLog } from '../../../store/log/raft-log.js';
import { replace } from '../../model/replace.js';
import { memoryDisk } from '../../store/engine/memory-disk.js';
import { start } from './limits/limited-cluster.js';

const SYNC_MS = 500;
/** All sizes are this much smaller than the product's. */
const SCALE = 128;
const SIZES = ['write_bytes_in_flight_min', 'write_bytes_in_flight_max', 'log_bytes_before_trim'] as const;

function slowLog({ clock }: NodePorts, isSlow: () => boolean): RaftLog {
  const sync = () => new Promise<void>((resolve) => clock.setTimeout(resolve, isSlow() ? SYNC_MS : 0));
  const memory = memoryDisk();
  const disk = replace<Disk>(memory, {
    syncDirectory: sync,
    open: async (path) => {
      const file = await memory.open(path);
      return replace(file, { sync, writeSynced: (bytes, at) => file.writeSynced(bytes, at).then(sync) });
    },
  });
  const { segment_bytes, allocation_bytes } = limits;
  return new RaftLog(disk, { segment_bytes: segment_bytes / SCALE, allocation_bytes: allocation_bytes / SCALE });
}

test('a put beside a backlog of large writes waits for at most five syncs', async (t) => {
  const usual = { ...limits };
  for (const name of SIZES) Object.assign(limits, { [name]: usual[name] / SCALE });
  // As many bytes as 1,024 values of 10 kB.
  Object.assign(limits, { writes_in_flight_min: 20 });
  t.after(() => Object.assign(limits, usual));
  let isLoading = false;
  const morePorts = (ports: NodePorts) => ({ log: slowLog(ports, () => isLoading) });
  const { cluster, open, run } = await start(t, {}, { morePorts });
  const loaders = [await open(), await open()];
  const { link } = cluster.connect('modest');

  isLoading = true;
  let loaded = 0;
  const load = async (n: number): Promise<void> => {
    while (isLoading) {
      await loaders[n % 2]?.kv.put(`bulk/${n}`, 'v'.repeat(4_000), { timeoutMs: 60_000 });
      loaded++;
    }
  };
  // Closing the cluster fails the last puts.
  for (let n = 0; n < 160; n++) load(n).catch(() => undefined);
  const syncs: number[] = [];
  const put = async (): Promise<void> => {
    const sent_ms = cluster.now_ms;
    await link.request('quorate.kv.put', fromText('{"key":"modest"}'), new Map([['Quorate-Sender', 'modest']]), 60_000);
    syncs.push((cluster.now_ms - sent_ms) / SYNC_MS);
  };
  const puts = [];
  for (let n = 0; n < 20; n++) {
    puts.push(put());
    await cluster.advance(1_010);
  }
  await run(Promise.all(puts));
  isLoading = false;

  assert.ok(loaded > 300, `only ${loaded} large writes were served`);
  assert.ok(Math.max(...syncs) <= 5, `syncs: ${syncs.join(', ')}`);
});
