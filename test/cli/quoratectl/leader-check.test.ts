/** When a watch gives up on a cluster that does not serve. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import timers from 'node:timers/promises';
import { losesLeader } from '../../../cli/quoratectl/cluster/leader-check.js';
import type { Kv } from '../../../client/types.js';
import type { Watcher } from '../../../client/watch-types.js';
import { errorOf } from '../../../common/api/errors.js';
import { fakeCluster, header } from './fake-cluster.js';

/** A letter for each second: the cluster serves, is leaderless, is unreachable, times out, or denies the read. */
const ERRORS = { s: undefined, l: 'NoLeader', u: 'Timeout', t: 'Timeout', d: 'PermissionDenied' } as const;

/** `givesUp` means in the last second. */
const cases = [
  { seconds: 'lll', givesUp: true },
  { seconds: 'llsllsll', givesUp: false },
  { seconds: 'ttttdddd', givesUp: false },
  { seconds: 'u', givesUp: true, hasBegun: false },
  { seconds: 'lll', givesUp: true, hasBegun: false },
  { seconds: 'uuuslll', givesUp: true, notes: 2 },
  { seconds: `u${'l'.repeat(31)}`, givesUp: true, notes: 1 },
  { seconds: 'uulu', givesUp: true, outage_ms_max: 3_000, notes: 1 },
  { seconds: 'uuusuuus', givesUp: false, outage_ms_max: 3_000, notes: 4 },
];

for (const { seconds, givesUp, hasBegun = true, outage_ms_max = Infinity, notes = 0 } of cases) {
  test(`${hasBegun ? 'a running' : 'a new'} watch ${givesUp ? 'ends after' : 'outlasts'} ${seconds}`, async (t) => {
    const watcher = new EventEmitter();
    let now = -1;
    t.mock.method(performance, 'now', () => now * 1_000);
    t.mock.method(timers, 'setTimeout', async () => {
      await Promise.resolve();
      now++;
      if (now === 0 && hasBegun) watcher.emit('connected');
      if (now === seconds.length) watcher.emit('end');
      else if ('std'.includes(seconds[now - 1] ?? 's') && hasBegun) watcher.emit('disconnected');
      assert.ok(now <= seconds.length, 'it goes on after the end of the watch');
    });
    syncBuiltinESMExports();
    const get: Kv['get'] = async (_key, options) => {
      const state = seconds[now] as keyof typeof ERRORS;
      const error = ERRORS[state];
      if (error !== undefined && (state === 'u' || !options?.serializable)) throw errorOf(error);
      return { header, kvs: [], more: false, count: 0 };
    };
    const complaints: string[] = [];
    const policy = { outage_ms_max, complain: (text: string) => void complaints.push(text) };
    const found = await losesLeader(fakeCluster({ get }).kv, Buffer.from('k'), watcher as unknown as Watcher, policy);
    assert.deepEqual([found, now, complaints.length], [givesUp, seconds.length - Number(givesUp), notes]);
  });
}
