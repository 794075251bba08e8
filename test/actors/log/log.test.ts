/** The log actor merges writes that come in seeded bursts. A message leaves only when its write is on the disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { logActor } from '../../../actors/log/log.js';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import type { Entry, Envelope } from '../../../common/raft-types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import { turn } from '../../client/manual-clock.js';
import { type MemoryDisk, memoryDisk } from '../../store/engine/memory-disk.js';
import { entries, hardState, held, members, openLog } from '../../store/log/log-support.js';
import { testPorts } from '../test-ports.js';

/** Each write begins a term, and may replace the end of the log. Returns each write with the log after it. */
function drawWrites(chance: Chance) {
  let log: readonly Entry[] = entries(1, 1, 1);
  return Array.from({ length: 20 }, (_, n) => {
    const first = Math.max(2, log.length + 1 - chance.pick([0, 0, 1, 3]));
    const added = entries(first, first + chance.pick([-1, 0, 2]), n + 2);
    if (added.length > 0) log = [...log.slice(0, first - 1), ...added];
    const messages = [{ to: members[1]?.id, message: { term: n + 2 } } as Envelope];
    const job = { type: 'persist', hardState: hardState(n + 2), entries: added, messages } as const;
    return { job, log: log.map(({ index, term }) => `${index}@${term}`).join(' ') };
  });
}

test('[safety] the disk has the hard state and the entries of the last write whose messages have left', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const chance = createChance(seed);
    const disk = memoryDisk();
    const ports = testPorts({}, { disk, engines: new MemoryEngineFactory() });
    await ports.log.open();
    await ports.log.bootstrap({ cluster_name: 'c', members });
    const sent: { readonly terms: readonly number[]; readonly disk: MemoryDisk }[] = [];
    const send = ({ messages }: { readonly messages: readonly { readonly message: { term: number } }[] }): void =>
      void sent.push({ terms: messages.map(({ message }) => message.term), disk: disk.copy() });
    const actor = createActor(logActor, { input: { ports } }).start();
    (actor.system as System).get = () => ({ send }) as unknown as ReturnType<System['get']>;
    const writes = drawWrites(chance);
    for (const { job } of writes) {
      actor.send(job);
      if (chance.happens(0.2)) await turn();
    }
    await turn();
    assert.deepEqual(
      sent.flatMap(({ terms }) => terms),
      writes.map(({ job }) => job.hardState.currentTerm),
    );
    for (const { terms, disk: then } of sent) {
      const { log, state } = await openLog(then);
      const last = writes.find(({ job }) => job.hardState.currentTerm === terms.at(-1));
      assert.deepEqual([state.hardState, held(log)], [last?.job.hardState, last?.log], `seed ${seed}`);
    }
  }
});
