/** A crash at each write of `--force-new-cluster`, on whole simulated nodes. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodePorts } from '../../actors/shared/ports.js';
import { hex16 } from '../../common/base/bytes.js';
import { withEngine } from '../store/engine/with-engine.js';
import { replace } from '../model/replace.js';
import type { ClusterMember, ClusterTwist } from './engine/cluster.js';
import { loseMajority, mustBeForced, succession } from './variants/succession-variants.js';

const storeOf = ({ kv }: ClusterMember) => kv ?? assert.fail('the member is not running');

/** Counts the changes that a node makes to its files and engines from the start of a copy. */
function countChanges(counter: { changes: number; copying: boolean }): ClusterTwist {
  const counted = <T extends object>(part: T, names: readonly (keyof T)[]): T => {
    const wrap =
      (name: keyof T) =>
      (...given: unknown[]) => {
        if (name === 'receive') counter.copying = true;
        if (counter.copying) counter.changes++;
        return (part[name] as (...given: unknown[]) => unknown)(...given);
      };
    return replace(part, Object.fromEntries(names.map((name) => [name, wrap(name)])) as Partial<T>);
  };
  return () => ({
    ports: (ports): NodePorts => ({ ...ports, snapshots: counted(ports.snapshots, ['receive']) }),
    engines: (engines) => withEngine(engines, (engine) => counted(engine, ['write'])),
    disk: (disk) =>
      replace(counted(disk, ['rename', 'syncDirectory']), {
        open: async (path) => counted(await disk.open(path), ['writeSynced', 'sync']),
      }),
  });
}

for (const retries of [true, false]) {
  test(`a crash at each write leaves one whole cluster, ${retries ? 'with' : 'without'} the flag`, async (t) => {
    const outcomes: string[] = [];
    for (let step = 1, served = false; !served; step++) {
      const counter = { changes: 0, copying: false };
      const script = succession(async (s) => {
        const { id } = await s.done(s.client.lease.grant(60_000));
        await s.done(s.client.kv.put('held', 'v', { lease: id }));
        const revision = await loseMajority(s);
        s.force();
        await s.until('the step is reached', () => counter.changes >= step);
        served = s.cluster.switchboard.serving.size > 0;
        s.cluster.stop(s.survivor, (step % 2 === 0) === retries);
        s.start(s.survivor, retries ? s.survivor.settings : {});
        await s.until('it starts', () => s.cluster.switchboard.serving.size > 0);
        const isOld = [...s.cluster.switchboard.serving.values()].some(({ cluster }) => hex16(cluster) === s.oldId);
        outcomes.push(isOld ? 'old' : 'new');
        if (isOld) {
          assert.ok(storeOf(s.survivor).status.revision < revision, 'nothing uncommitted was applied');
          s.start(s.third);
          assert.equal((await s.done(s.client.kv.put('held', 'w', { lease: id }))).header.revision, revision + 1);
        } else await mustBeForced(s, revision);
        await s.done(storeOf(s.survivor).verify());
        assert.equal((await s.survivor.engines.list('store')).length, 1);
      });
      assert.ifError(await script(step, countChanges(counter)));
    }
    t.diagnostic(outcomes.join());
    assert.deepEqual([...new Set(outcomes)], retries ? ['new'] : ['old', 'new']);
  });
}
