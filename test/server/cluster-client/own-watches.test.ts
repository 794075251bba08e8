/** A watch stream from a node's etcd API to that node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { type Principal, userBy } from '../../../common/api/principal.js';
import type { WatchMessage, WatchRequest } from '../../../common/api/watch-types.js';
import { certifiedCallers } from '../../../server/cluster-client/certified-callers.js';
import { ownWatches } from '../../../server/cluster-client/own-watches.js';
import type { WatchSession } from '../../../client/internal.js';
import type { WatchOpening, WatchStream } from '../../../transport/ports/client-api.js';
import { LinkError } from '../../../transport/ports/link.js';
import { manualClock, turn } from '../../client/manual-clock.js';

const [anna, bob] = [userBy('certificate', 'anna'), userBy('certificate', 'bob')];
const overNats = certifiedCallers({ vouchFor: () => 'token' });
const message = { responses: [] } as unknown as WatchMessage;

function opened(verdict: LinkError | null = null, isRunning = true) {
  const seen: unknown[] = [];
  const note = (event: unknown): void => void seen.push(event);
  const ends: { stream?: WatchStream; session?: WatchSession } = {};
  const node = {
    status: () => (isRunning ? { isReady: true } : null),
    watch: (stream: WatchStream, _: WatchOpening, principal: Principal) => {
      ends.stream = stream;
      note(principal);
      return { received: (_request: WatchRequest, by: Principal) => note(by), gone: () => note('gone') };
    },
  };
  const check = (subject: string) => (subject === 'quorate.member.n1.watch.create' ? verdict : assert.fail(subject));
  const member = ownWatches({ clock: manualClock(), cluster: 'quorate' }, node, 'n1', check);
  const handle = member.openStream({} as WatchOpening, overNats(anna), {
    message: (_, bytes, session) => {
      ends.session = session;
      note(bytes);
    },
    rejected: note,
    ended: note,
  });
  return { seen, ends, handle };
}

test('each request has its own user, messages come in a later turn, and none is sent after the close', async () => {
  const { seen, ends, handle } = opened();
  await turn();
  const bytes = ends.stream?.send(message) ?? 0;
  assert.ok(bytes > 0);
  assert.equal(seen.length, 1);
  await turn();
  ends.session?.send({} as WatchRequest, overNats(bob));
  handle.close();
  assert.equal(ends.stream?.send(message), 0);
  await turn();
  assert.deepEqual(seen, [anna, bytes, bob, 'gone']);
});

test('[safety] no watcher is made if NATS forbids it, the node does not run, or the stream has closed', async () => {
  const denied = new LinkError('denied', 'denied');
  const [forbidden, early, closed] = [opened(denied), opened(null, false), opened()];
  closed.handle.close();
  await turn();
  assert.deepEqual([forbidden.seen, early.seen, closed.seen], [[denied], [errorOf('NoLeader')], []]);
});
