/** Commands that the inspector's server accepts, and those that it or NATS refuses. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { PutAnswer } from '../../inspector/feed.js';
import { startInspect } from '../process/support/inspecting.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { withCluster } from '../process/support/with-cluster.js';

const config = `accounts { quorate { users: [
  { user: "node", password: "node" }
  { user: "looker", password: "looker", permissions: {
    publish: ["$SRV.INFO.quorate", "test.member.*.inspect.start"], subscribe: ["_INBOX.looker.>"] } }
] } }`;

const nats = await startNatsServer({ config });
const flags = { 'nats-user': 'node', 'nats-password': 'node' };
const cluster = await withCluster({ nodes: 1, servers: [nats.url], flags });
after(() => nats.stop());

const user = (name: string) => ['--nats-user', name, '--nats-password', name, '--inbox-prefix', `_INBOX.${name}`];

async function put(url: string, headers: Readonly<Record<string, string>>): Promise<readonly [number, PutAnswer]> {
  const response = await fetch(`${url}/put`, { method: 'POST', headers });
  return [response.status, (await response.json()) as PutAnswer];
}

// Would be red if a read-only user were left waiting, or the error did not name what is missing.
test('an inspector whose user may not write says so', async () => {
  const inspecting = await startInspect(cluster, user('looker'));
  const [status, answer] = await put(inspecting.url, { 'x-quorate-inspect': '1' });
  assert.equal(status, 200);
  assert.match(answer.ok ? '' : answer.error, /^the inspector has no permission to write: .*test\.kv\.put/);
  await inspecting.stop();
});

// Would be red if a form on another page could write.
test('a put is taken from the inspector’s own page alone', async () => {
  const inspecting = await startInspect(cluster, user('node'));
  const [status, refused] = await put(inspecting.url, {});
  assert.deepEqual([status, refused.ok], [403, false]);
  const [, answer] = await put(inspecting.url, { 'x-quorate-inspect': '1' });
  assert.ok(answer.ok && answer.key === 'quorate/inspector/hello' && answer.index > 0 && answer.took_ms > 0);
  await inspecting.stop();
});
