/** Administrators change users and roles, while those users log in and make requests. checks/rights.ts judges them. */
import type { FollowRequest } from '../../../actors/requests/reads/follow-page.js';
import { defaultCompare, defaultPut, defaultRange, defaultWatch } from '../../../common/api/default-requests.js';
import { isRefusal } from '../../../common/api/errors.js';
import { principalOf } from '../../../common/api/principal.js';
import { PERMISSION_TYPES } from '../../../common/auth/accounts.js';
import { EMPTY, fromText } from '../../../common/base/bytes.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { ClusterWatch } from '../../../transport/etcd-api/cluster-port.js';
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { type Accounts, type Need, needOf } from '../checks/auth-model.js';
import { type Login, NO_LOGIN } from '../checks/rights.js';
import { hashOf } from '../engine/secrets.js';
import { resultIn, type Site } from './site.js';

const NAMES = ['ann', 'bob'];
const ROLES = ['red', 'green'];
/** So few that a user often gets an earlier password again. */
const PASSWORDS = ['one', 'two', 'three'];
const KEYS = ['own/1', 'own/2'].map(fromText);
const RANGES = [
  ...KEYS.map((key) => ({ key, range_end: EMPTY })),
  { key: fromText('own/'), range_end: fromText('own0') },
];

const TIMEOUT_MS = 700;
/** How long the administrators keep to one kind of change. */
const TURN_MS = 1_200;

const ignore = (): void => undefined;
const anyMember = ({ chance, crowd }: Site): string => chance.pick(crowd.cluster.members).name;

async function logIn(site: Site, name: string): Promise<Login> {
  const { chance, crowd } = site;
  const hash = crowd.cluster.truth.auth.now.users.get(name)?.hash;
  const right = PASSWORDS.find((each) => hashOf(each) === hash);
  const body = { name, password: right !== undefined && chance.happens(0.9) ? right : chance.pick(PASSWORDS) };
  const judge = site.rights.expectLogin(body);
  const answer = await site.ask({ op: 'auth.authenticate', body }, TIMEOUT_MS, { member: anyMember(site) });
  return judge(answer) ?? NO_LOGIN;
}

async function askAs(site: Site, login: Login, request: Request, need: Need): Promise<Answer> {
  const judge = site.rights.expectAnswer(login, request, need);
  const answer = await site.ask(request, TIMEOUT_MS, { principal: login.principal, member: anyMember(site) });
  site.judge(() => judge(answer));
  return answer;
}

/**
 * Makes changes as root. Some come with a write, which a watcher that has just lost its right must not see. A new
 * password comes with a login by the old one, whose token must end with the change.
 */
export async function administer(site: Site): Promise<void> {
  const { chance, crowd } = site;
  const { truth, world } = crowd.cluster;
  const login = await logIn(site, 'root');
  for (let n = 0; n < 10 && !crowd.isStopped(); n++) {
    const request = drawMissing(chance, truth.auth.now) ?? drawChange(chance, truth.auth.now, world.now_ms());
    const change = askAs(site, login, request, 'root');
    const put = defaultPut(chance.pick(KEYS));
    const written = chance.happens(0.5) ? askAs(site, login, { op: 'kv.put', body: put }, needOf({ put })) : null;
    const racing = request.op === 'auth.userchangepassword' ? logIn(site, request.body.name) : null;
    const answer = await change;
    if (answer.ok) site.rights.acknowledged(answer.header.raft_index);
    await written;
    if (racing !== null) await renew(site, await racing);
    if (!answer.ok && isRefusal(answer.error)) return;
    await site.rest();
  }
}

const drawSecret = (chance: Chance) => ({ password: chance.pick(PASSWORDS), hashed_password: '' });

/** Adds what is missing, so that most logins and many requests succeed. */
function drawMissing(chance: Chance, { enabled, users, roles }: Accounts): Request | null {
  const name = users.has('root') ? chance.pick(NAMES) : 'root';
  const role = chance.pick(ROLES);
  if (!users.has(name)) return { op: 'auth.useradd', body: { name, ...drawSecret(chance), options: null } };
  if (!users.get('root')?.roles.has('root')) return { op: 'auth.usergrantrole', body: { user: 'root', role: 'root' } };
  // Not at once, so that some logins end while auth is disabled.
  if (!enabled && chance.happens(0.35)) return { op: 'auth.enable', body: {} };
  if (!roles.has(role)) return { op: 'auth.roleadd', body: { name: role } };
  if (roles.get(role)?.length === 0) return drawGrant(chance, role);
  return users.get(name)?.roles.size === 0 ? { op: 'auth.usergrantrole', body: { user: name, role } } : null;
}

function drawGrant(chance: Chance, role: string): Request {
  const perm = { type: chance.pick(PERMISSION_TYPES), ...chance.pick(RANGES) };
  return { op: 'auth.rolegrantpermission', body: { name: role, perm } };
}

/** The kinds take turns. Otherwise a token that one kind should end would seldom outlive the others. */
function drawChange(chance: Chance, { users, roles }: Accounts, now_ms: number): Request {
  const name = chance.pick(NAMES);
  const role = chance.pick(ROLES);
  const { key, range_end } = chance.pick(roles.get(role)?.length ? (roles.get(role) ?? []) : RANGES);
  const ofPermissions: Request[] = [
    drawGrant(chance, role),
    { op: 'auth.rolerevokepermission', body: { role, key, range_end } },
  ];
  const ofRoles: Request[] = [
    { op: 'auth.usergrantrole', body: { user: name, role: chance.pick([role, 'root']) } },
    { op: 'auth.userrevokerole', body: { name, role: chance.pick([role, ...(users.get(name)?.roles ?? [])]) } },
    { op: 'auth.userrevokerole', body: { name, role: 'root' } },
    { op: 'auth.roledelete', body: { role } },
  ];
  const ofPasswords: Request[] = [
    { op: 'auth.userchangepassword', body: { name, ...drawSecret(chance) } },
    { op: 'auth.userchangepassword', body: { name: chance.pick([name, 'root']), ...drawSecret(chance) } },
    { op: 'auth.userdelete', body: { name } },
  ];
  const ofSwitch: Request[] = [{ op: 'auth.disable', body: {} }, ...ofPermissions];
  const kinds = [ofPermissions, ofPasswords, ofSwitch, ofRoles];
  return chance.pick(kinds[Math.floor(now_ms / TURN_MS) % kinds.length] as Request[]);
}

/** Uses a new token or an earlier one for a while, even if it has ended. A login that fails goes on anonymously. */
export async function useAccount(site: Site): Promise<void> {
  const { chance, crowd, rights } = site;
  const earlier = chance.happens(0.3) ? rights.logins.at(-chance.below(1, 30)) : undefined;
  let login = earlier ?? (await logIn(site, chance.pick(NAMES)));
  readEverywhere(site, login);
  const watcher = chance.happens(0.5) ? watchAs(site, login) : null;
  for (let n = login === NO_LOGIN ? 1 : chance.pick([1, 2, 6]); n > 0 && !crowd.isStopped(); n--) {
    if (chance.happens(0.15)) login = await renew(site, login);
    await Promise.all([askAs(site, login, ...drawRequest(chance)), askAs(site, login, ...drawRequest(chance))]);
    if (chance.happens(0.15)) await poll(site, login);
    await site.rest();
  }
  watcher?.cancel();
}

/** Without the client, which would make a member that lags wait for all that the client has seen. */
function readEverywhere(site: Site, login: Login): void {
  const { members, clientNetwork } = site.crowd.cluster;
  const range = { ...defaultRange(site.chance.pick(KEYS)), serializable: true };
  const request = { op: 'kv.range', body: range } as const;
  const question = { request, id: null, timeout_ms: TIMEOUT_MS, principal: login.principal };
  const judge = site.rights.expectAnswer(login, request, needOf({ range }));
  for (const { host } of members) {
    clientNetwork.pending({ member: host }, question, (answer) => site.judge(() => judge(answer)));
  }
}

function drawRequest(chance: Chance): readonly [Request, Need] {
  const key = chance.pick(KEYS);
  const range = { ...defaultRange(key), serializable: chance.happens(0.4) };
  const put = { ...defaultPut(key), prev_kv: chance.happens(0.3) };
  const deletion = { key, range_end: EMPTY, prev_kv: chance.happens(0.3) };
  const other = chance.pick(KEYS);
  const txn = { compare: [defaultCompare(other)], success: [], failure: [chance.pick([{ put }, { range }])] };
  const ranges = [{ key, range_end: EMPTY }];
  return chance.pick<readonly [Request, Need]>([
    [{ op: 'kv.range', body: range }, needOf({ range })],
    [{ op: 'kv.range', body: range }, needOf({ range })],
    [{ op: 'kv.put', body: put }, needOf({ put })],
    [{ op: 'kv.delete', body: deletion }, needOf({ delete: deletion })],
    [{ op: 'kv.txn', body: txn }, needOf({ txn })],
    [{ op: 'kv.history', body: { key, revision: 0, limit: 1 } }, needOf({ range })],
    [{ op: 'watch.history', body: { ranges, start_revision: 1, prev_kv: false, limit: 1 } }, needOf({ range })],
    [{ op: 'lease.keepalive', body: { ids: [1n] } }, []],
    [{ op: 'auth.userlist', body: {} }, 'root'],
    [{ op: 'auth.roleadd', body: { name: chance.pick(ROLES) } }, 'root'],
  ]);
}

/** The new token is worth no more than the old one. */
async function renew(site: Site, login: Login): Promise<Login> {
  const token = resultIn(await askAs(site, login, { op: 'auth.renew', body: {} }, []), 'auth.renew')?.token;
  return token ? { ...login, principal: principalOf(token) } : login;
}

/** The second page waits for an event, and the right may end meanwhile. */
async function poll(site: Site, login: Login): Promise<void> {
  const key = site.chance.pick(KEYS);
  const first: FollowRequest = { ranges: [{ key, range_end: EMPTY }], cursor: null, max_bytes: 100_000, wait_ms: 300 };
  const page = (body: FollowRequest) => askAs(site, login, { op: 'watch.follow', body }, [['read', key]]);
  const cursor = resultIn(await page(first), 'watch.follow')?.cursor;
  if (cursor !== undefined) await page({ ...first, cursor });
}

function watchAs(site: Site, login: Login): ClusterWatch {
  const { chance, place } = site;
  const key = chance.pick(KEYS);
  const need: Need = [['read', key]];
  return place.port.watch(defaultWatch({ key, range_end: EMPTY }), login.principal, {
    created: (_header, revision) => site.judge(() => site.rights.watcherCreated(login, need, revision)),
    events: (_header, _revision, events) =>
      site.judge(() => {
        for (const { event } of events) site.rights.eventDelivered(login, need, event.kv.mod_revision);
      }),
    fragment: ignore,
    dropFragments: ignore,
    progress: ignore,
    ended: ignore,
  });
}
