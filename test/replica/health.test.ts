/** What a replica's health pages answer in each of its states. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { replicaPages } from '../../replica/pages.js';

type View = ReturnType<Parameters<typeof replicaPages>[0]>;

const PATHS = ['/livez', '/readyz', '/health', '/health?serializable=true'];
const FOLLOWING = { state: 'following', has_copy: true, age_ms: 10, stale_reads_ms: 0, servesNats: true };

test('a replica is ready while it answers reads and is not halted, and healthy only while connected', async (t) => {
  let view = FOLLOWING;
  const server = createServer(
    replicaPages(
      () => view as unknown as View,
      () => view.servesNats,
    ),
  );
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const isOk = async (path: string): Promise<boolean> =>
    (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`)).ok;
  const cases = [
    [{}, [true, true, true, true]],
    [{ servesNats: false }, [true, true, false, true]],
    [{ state: 'copying', has_copy: false }, [true, false, false, false]],
    [{ state: 'cutOff' }, [true, false, false, true]],
    [{ state: 'cutOff', stale_reads_ms: 1_000 }, [true, true, false, true]],
    [{ state: 'halted', stale_reads_ms: 1_000 }, [true, false, false, true]],
  ] as const;
  for (const [changed, expected] of cases) {
    view = { ...FOLLOWING, ...changed };
    assert.deepEqual(await Promise.all(PATHS.map(isOk)), expected, JSON.stringify(changed));
  }
});
