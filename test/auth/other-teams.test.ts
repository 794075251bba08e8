/** The operations whose answers depend on who calls, or could show one team what another does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMutex, openSession } from '../../client/index.js';
import type { LimitValues } from '../../common/api/limit-rules.js';
import { EMPTY, fromText, toText } from '../../common/base/bytes.js';
import type { Request } from '../../common/operations/registry.js';
import { memberSubject } from '../../transport/subjects.js';
import { start } from '../actors/requests/limits/limited-cluster.js';
import { plain } from '../store/kv-steps.js';
import { enableAuthWithRoot } from '../support/root-user.js';

/** Each is the name of a user, of its role, and of the prefix of its keys. */
const TEAMS = ['amber', 'beryl'];

const MEMBER = { type: 'member', member: 'n1', endpoint: 'batch' } as const;

const LISTINGS: readonly Request[] = [
  { op: 'lock.list', body: { prefix: EMPTY } },
  { op: 'maintenance.traffic', body: {} },
  { op: 'maintenance.usage', body: {} },
];

test("[safety] an answer shows a user's own keys, locks and limits, and only root sees those of others", async (t) => {
  const rules = TEAMS.flatMap((name): [string, LimitValues][] => [
    [`${name}/`, { keys: 100 }],
    [name, { 'read-bytes-per-second': 1e9 }],
  ]);
  const { cluster, open, run } = await start(t, Object.fromEntries(rules));
  const logIn = async (username: string) => {
    const client = await open(username);
    const send = (request: Request) =>
      run(client.connection.request(request, false, MEMBER, undefined, (answer) => answer));
    return { username, client, send };
  };

  const root = await logIn('root');
  const { auth } = root.client;
  for (const name of TEAMS) {
    await run(auth.userAdd(name, 'secret'));
    await run(auth.roleAdd(name));
    await run(auth.roleGrantPermission(name, `${name}/`, 'readwrite', { prefix: true }));
    await run(auth.userGrantRole(name, name));
  }
  await run(enableAuthWithRoot(auth, 'secret'));
  const users = await Promise.all(TEAMS.map(logIn));
  for (const { username, client } of users) {
    await run(client.kv.put(`${username}/data`, 'v'));
    await run(client.watch(`${username}/data`).created);
    await run(createMutex(await run(openSession(client)), `${username}/lock`).lock());
  }

  for (const request of LISTINGS) {
    for (const { username, send } of [root, ...users]) {
      const text = JSON.stringify(plain(await send(request)));
      const shown = TEAMS.filter((name) => text.includes(name));
      assert.deepEqual(shown, username === 'root' ? TEAMS : [username], `${request.op} by ${username}`);
    }
  }

  // An unlock looks at the key on the member's behalf, which must not tell an outsider what the key is.
  const [amber, beryl] = users as [typeof root, typeof root];
  for (const key of ['amber/data', 'amber/lock', 'amber/missing']) {
    await assert.rejects(beryl.send({ op: 'lock.unlock', body: { key: fromText(key) } }), /permission denied/);
  }
  for (const key of ['amber/data', 'amber/lock']) {
    await assert.rejects(amber.send({ op: 'lock.unlock', body: { key: fromText(key) } }), /not the key of a lock/);
  }

  const own = beryl.client.auth;
  assert.deepEqual((await run(own.userGet('beryl'))).roles, ['beryl']);
  assert.equal((await run(own.roleGet('beryl'))).perm.length, 1);
  await assert.rejects(run(own.userGet('amber')), /permission denied/);
  await assert.rejects(run(own.roleGet('amber')), /permission denied/);

  // An inspection shows the keys of all users, so it needs root from its first frame to its last.
  const inspect = async (name: string) => {
    const { token } = await run(auth.authenticate(name, 'secret'));
    const frames: string[] = [];
    const subject = memberSubject('quorate', 'n1', 'inspect.start');
    cluster.connect(`inspector of ${name}`).link.stream(subject, fromText('{}'), new Map([['Quorate-Token', token]]), {
      message: ({ body }) => void frames.push(toText(body) ?? ''),
      ended: () => undefined,
    });
    await cluster.advance(1_000);
    return frames;
  };
  assert.match((await inspect('beryl')).join('\n'), /^.*permission denied.*$/);
  await run(auth.userGrantRole('amber', 'root'));
  const frames = await inspect('amber');
  assert.doesNotMatch(frames.join(), /permission denied/);
  await run(auth.userRevokeRole('amber', 'root'));
  await run(beryl.client.kv.put('beryl/later', 'v'));
  await cluster.advance(1_000);
  assert.match(frames.at(-1) ?? '', /permission denied/);
  assert.doesNotMatch(frames.join(), /beryl\/later/);
});
