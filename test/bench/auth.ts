/** `--only auth`: what users and roles cost. One cluster has authentication on and off in turns. */
import { type Client, connect, QuorateError } from '../../client/index.js';
import { counted } from '../../common/text/amounts.js';
import { freeUrls } from '../process/support/ports.js';
import { userBy } from '../../common/api/principal.js';
import { defaultRange } from '../../common/api/default-requests.js';
import * as change from '../../common/auth/changes.js';
import { denial } from '../../machines/permission-checks.js';
import { AuthTable } from '../../store/tables/auth-table.js';
import { LeaseTable } from '../../store/tables/lease-table.js';
import { log } from './attempts.js';
import { findEtcdApi } from './etcd-api.js';
import { median, withRange } from './measure.js';
import type { BenchOptions } from './options.js';
import { findQuorate, startQuorate } from './quorate.js';
import { inShort } from './markdown.js';
import { perform, type System } from './system.js';
import { keyAt, type Target } from './tasks.js';

const USER = { username: 'bench', userPassword: 'bench' };
const [ROLES, RANGES, CHECKS, LOGINS] = [10_000, 10, 1_000_000, 500];
const AFTERWARDS_MS = 2_000;

/** Returns the figures as Markdown. */
export async function benchAuth(options: BenchOptions): Promise<string> {
  const urls = await freeUrls(3);
  const flags = (name: string) => ({ 'listen-client-urls': urls[Number(name.slice(1)) - 1] ?? '' });
  const cluster = await startQuorate({ nodes: 3, clusterName: 'bench', flags });
  const { servers } = cluster.target;
  const root = await connect({ servers, clusterName: 'bench', username: 'root', userPassword: 'root' });
  try {
    await addUsers(root);
    const rows = await compare(root, await findQuorate(), cluster.target, options);
    const etcdApi = await findEtcdApi();
    if (etcdApi) rows.push(...(await compare(root, etcdApi, { servers: urls, cluster_name: '' }, options)));
    await root.auth.enable();
    const right = await logInAtOnce(root, servers, () => USER.userPassword);
    const wrong = await logInAtOnce(root, servers, (login) => `wrong ${login}`);
    return [
      '| calls | rate with authentication ÷ without (range of the rounds) |\n|---|--:|',
      ...rows,
      `\nA permission check, with ${inShort(ROLES)} roles of ${RANGES} ranges: ${measureCheck_us().toFixed(2)} µs.`,
      `${LOGINS} logins at once, with the same right password: ${right}`,
      `${LOGINS} logins at once, with different wrong ones and a timeout of 2 minutes: ${wrong}\n`,
    ].join('\n');
  } finally {
    await root.close();
    await cluster.stop();
  }
}

async function addUsers({ auth }: Client): Promise<void> {
  await auth.userAdd('root', 'root');
  await auth.userGrantRole('root', 'root');
  await auth.userAdd(USER.username, USER.userPassword);
  await auth.roleAdd('bench');
  await auth.roleGrantPermission('bench', 'bench/', 'readwrite', { prefix: true });
  await auth.userGrantRole(USER.username, 'bench');
}

async function compare(root: Client, system: System, target: Target, options: BenchOptions): Promise<string[]> {
  const { plan, rounds } = options;
  await perform(system, { target }, { mode: 'fill', keys: plan.keys, value_bytes: plan.value_bytes });
  const rows: string[] = [];
  for (const each of options.auth_cases) {
    const turn = async (hasAuth: boolean): Promise<number> => {
      if (hasAuth) await root.auth.enable();
      const task = { mode: 'load', ...each, ...plan, connections: 1 } as const;
      const measured = await perform(system, { target: { ...target, ...(hasAuth && { user: USER }) } }, task);
      if (measured.errors > 0) throw new Error(`${measured.errors} calls failed`);
      if (hasAuth) await root.auth.disable();
      return measured.count / measured.seconds;
    };
    await turn(true);
    const turns: { off: number; on: number }[] = [];
    while (turns.length < rounds) {
      const isEven = turns.length % 2 === 0;
      const [first, second] = [await turn(isEven), await turn(!isEven)];
      turns.push(isEven ? { on: first, off: second } : { off: first, on: second });
    }
    const ratio = withRange(turns.map((it) => it.on / it.off));
    const name = `${system.name}: ${each.operation}, ${counted(each.callers, 'caller')}`;
    log(`${name}: ${ratio}`);
    rows.push(`| ${name} | ${ratio} |`);
  }
  return rows;
}

function measureCheck_us(): number {
  const auth = new AuthTable();
  const keyOf = (index: number): Buffer => Buffer.from(keyAt(index));
  for (const name of ['root', 'many']) change.addUser(auth, { name, hash: '', no_password: true });
  change.grantRole(auth, { name: 'root', role: 'root' });
  for (let index = 0; index < ROLES * RANGES; index++) {
    const role = `role ${index % ROLES}`;
    if (index < ROLES) change.addRole(auth, { name: role });
    if (index < ROLES) change.grantRole(auth, { name: 'many', role });
    change.grantPermission(auth, { role, access: 'read', key: keyOf(2 * index), range_end: keyOf(2 * index + 1) });
  }
  change.enable(auth);
  const [state, user] = [{ auth, leases: new LeaseTable() }, userBy('certificate', 'many')];
  const anyKey = (): Buffer => keyOf(2 * Math.floor(Math.random() * ROLES * RANGES));
  const requests = Array.from({ length: CHECKS }, () => ({ op: 'kv.range', body: defaultRange(anyKey()) }) as const);
  const began_ms = performance.now();
  if (requests.some((request) => denial(state, user, request) !== null)) throw new Error('a check has failed');
  return ((performance.now() - began_ms) * 1_000) / CHECKS;
}

/** Another caller puts meanwhile, and for a while afterwards. */
async function logInAtOnce(
  root: Client,
  servers: readonly string[],
  passwordOf: (login: number) => string,
): Promise<string> {
  const client = await connect({ servers, clusterName: 'bench', timeoutMs: 120_000 });
  const putUntil = async (isOver: () => boolean): Promise<string> => {
    const taken_ms: number[] = [];
    while (!isOver()) {
      const began_ms = performance.now();
      await root.kv.put('beside', 'v');
      taken_ms.push(performance.now() - began_ms);
    }
    return `${median(taken_ms).toFixed(1)} ms (at most ${Math.round(taken_ms.reduce((a, b) => Math.max(a, b)))})`;
  };
  const term = async (): Promise<number> => (await root.kv.get('beside')).header.raftTerm;
  const [firstTerm, began_ms, outcomes] = [await term(), performance.now(), new Map<string, number>()];
  let open = LOGINS;
  const count = (outcome: string): void => {
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    open--;
  };
  for (let login = 0; login < LOGINS; login++) {
    client.auth.authenticate(USER.username, passwordOf(login)).then(
      () => count('logged in'),
      (error: unknown) => count(error instanceof QuorateError ? error.message : String(error)),
    );
  }
  const during = await putUntil(() => open === 0);
  const took_ms = performance.now() - began_ms;
  const afterwards = await putUntil(() => performance.now() > began_ms + took_ms + AFTERWARDS_MS);
  await client.close();
  const counts = [...outcomes].map(([outcome, times]) => `${times} × ${outcome}`).join(', ');
  const puts = `a put took ${during} meanwhile, ${afterwards} afterwards`;
  return `${counts}, after ${(took_ms / 1_000).toFixed(1)} s; ${(await term()) - firstTerm} elections; ${puts}.`;
}
