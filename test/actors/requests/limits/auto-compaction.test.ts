/** Automatic compaction in a cluster whose leader changes more often than a compaction is due (B-28). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { start } from './limited-cluster.js';

const cases = [
  { mode: { mode: 'periodic', retention_ms: 10_000 }, step_ms: 4_000 },
  { mode: { mode: 'revision', retention: 2 }, step_ms: 130_000 },
] as const;

for (const { mode, step_ms } of cases) {
  test(`${mode.mode} compaction carries on across changes of leader, and keeps its retention`, async (t) => {
    const { cluster, client, run } = await start(t, {}, { members: 3, settings: { auto_compaction: mode } });
    const revisions: number[] = [];
    const readAt = (position: number) => run(client.kv.get('k', { revision: revisions.at(position) }));
    for (let step = 0; step < 5; step++) {
      revisions.push((await run(client.kv.put('k', ''))).header.revision);
      await run(client.maintenance.moveLeader(cluster.member('follower').name));
      await cluster.advance(step_ms);
      if (step >= 2) await readAt(-3);
    }
    await assert.rejects(readAt(0), /has been compacted/);
  });
}
