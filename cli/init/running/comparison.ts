/**
 * Compares the folder with the running cluster, before the folder's users file replaces that of the NATS servers.
 *
 * A rejected login does not show whether the folder or NATS is outdated, so the cluster decides. The folder is outdated
 * if NATS rejects its node password but accepts the installed password, or if the cluster has users that the folder
 * lacks. It is also outdated if it has an application that NATS and the cluster have both removed, which a reload of
 * NATS would let back in. Where nothing shows which side is outdated, a reload is a risk.
 */
import type { Connection } from '../../../client/connection/connection.js';
import { createReader, send } from '../../../client/operation-call.js';
import { ROOT } from '../../../common/auth/accounts.js';
import { listed } from '../../../common/text/amounts.js';
import { errorText } from '../../../server/errors/error-text.js';
import type { ConnectionOptions } from '../../../transport/nats/credentials/credentials.js';
import { isAccepted, tryLogin } from '../../../transport/nats/dial/trial.js';
import type { ExistingCluster } from '../existing.js';
import { entryOf, readState } from '../folder/state.js';
import { natsUserOf, NODE, ownerOf, stampOf } from '../logins.js';
import { usersPath } from '../nats-users.js';
import { accessOfOwner, asRoot, type Auth, logIn } from './connecting.js';
import { MANAGED_ROLE, REMOVED_ROLE } from './users.js';

/** Short, because an operator without a network has to wait this long. */
const TIMEOUT_MS = 5_000;

interface Comparison {
  /** Each conflict describes a login that the folder would lock out, or a revoked login that it would restore. */
  readonly conflicts: string[];
  /** The folder may be right, but a reload of NATS with it could do harm now, or restore a revoked login. */
  readonly risks: string[];
  readonly warnings: string[];
}

interface Login {
  readonly owner: string;
  /** The options with which a server accepted the login. Undefined if none did. */
  readonly working?: ConnectionOptions;
  /** A server has rejected the password, and none has accepted it. */
  readonly isRefused: boolean;
  readonly reason: string;
}

/** `revoked` lists the owners whose logins the change revokes anyway. */
export async function compare(cluster: ExistingCluster, revoked: readonly string[]): Promise<Comparison> {
  const found: Comparison = { conflicts: [], risks: [], warnings: [] };
  // Without a users' file, nothing in the folder replaces NATS's users, so nothing can conflict.
  if (cluster.usersFile === undefined) return found;
  // A folder without a context has just been rebuilt from the members' machines.
  if (!cluster.context.exists) return found;
  const logins = await Promise.all(
    [ROOT, NODE, ...cluster.appsInNats].map((owner) =>
      loginOf(cluster, owner).catch((error: unknown): Login => ({ owner, isRefused: false, reason: errorText(error) })),
    ),
  );
  const refusedOwners = logins.flatMap(({ owner, isRefused }) =>
    isRefused && !revoked.includes(owner) ? [owner] : [],
  );
  const owners = refusedOwners.filter((owner) => !isPending(cluster, owner));
  const withOldPasswords = [ROOT, ...cluster.appsInNats].filter(
    (owner) => cluster.natsUsersOf(owner).length > 1 && !revoked.includes(owner),
  );
  const access = logins.find(({ working }) => working)?.working;
  const refusal = () => `NATS refuses the folder's password of ${listed(owners)}`;
  const unchecked = (why: string) => `cannot check that ${cluster.folder} is the current copy: ${why}`;
  if (access === undefined) {
    const causes = 'either the folder is outdated, or NATS has lost its users';
    if (cluster.isNew) found.warnings.push(unchecked(logins[0]?.reason ?? ''));
    else found.risks.push(owners.length > 0 ? `${refusal()}: ${causes}` : unchecked(logins[0]?.reason ?? ''));
    return found;
  }
  const work = async (auth: Auth, isEnabled: boolean, connection: Connection): Promise<void> => {
    const inNats = logins.find(({ owner }) => owner === NODE)?.working;
    if (owners.includes(NODE)) {
      const installed = await tryInstalledLogins(cluster, connection);
      const isNatsBehind = installed.accepted.length === 0 && installed.refused.length > 0;
      if (!isNatsBehind) found.conflicts.push('the nodes run with another NATS password');
    } else if (inNats !== undefined && inNats.password !== cluster.first.login.password) {
      const { accepted } = await tryInstalledLogins(cluster, connection);
      const risk = `the nodes' new password is not installed on ${listed(accepted)}: run install.sh there first`;
      if (accepted.length > 0) found.risks.push(risk);
    }
    // Another copy has set the cluster up, so this copy's first logins are not new to NATS.
    const hasFirstLogin = (owner: string): boolean => stampOf(cluster.loginOf(owner)?.user ?? '') === '';
    const revokedSince = refusedOwners.filter((owner) => !owners.includes(owner) && hasFirstLogin(owner));
    if (isEnabled && cluster.isNew) owners.push(...revokedSince);
    await compareUsers(cluster, auth, { refused: owners, revoked }, found);
    for (const owner of withOldPasswords.filter((each) => !isPending(cluster, each))) {
      if (!(await hasDroppedPassword(cluster, auth, owner))) continue;
      found.risks.push(
        `only ${usersPath(cluster)} still has an old password of ${owner}: use --drop-old-password ${owner}`,
      );
    }
  };
  await asRoot(cluster, work, access, TIMEOUT_MS).catch((error: unknown) => {
    // NATS has answered for all passwords but the old ones.
    (withOldPasswords.length > 0 && !cluster.isNew ? found.risks : found.warnings).push(unchecked(errorText(error)));
  });
  if (owners.length > 0)
    found.risks.push(`${refusal()}: either the folder or NATS's ${usersPath(cluster)} is outdated`);
  return found;
}

async function loginOf(cluster: ExistingCluster, owner: string): Promise<Login> {
  const own = accessOfOwner(cluster, owner);
  const earlier = owner === NODE ? readState(cluster.draft).earlierNodePasswords : [];
  let login: Login = { owner, isRefused: false, reason: '' };
  if (own === undefined) return login;
  for (const password of [own.password, ...earlier]) {
    const access = { ...own, password, dial_timeout_ms: TIMEOUT_MS };
    const trials = await tryLogin(access);
    const servers = trials.filter(isAccepted).map(({ server }) => server);
    if (servers.length > 0) return { owner, working: { ...access, servers }, isRefused: false, reason: '' };
    const reason = trials.map((trial) => `${trial.server}: ${trial.reason}`).join('; ');
    login = { owner, isRefused: trials.some(({ outcome }) => outcome === 'wrong login'), reason };
    if (!login.isRefused) break;
  }
  return login;
}

const readLogins = createReader('maintenance.report', (_header, { logins }) => logins);

/** Asks each member to try its installed password. Members that are down are in neither list. */
async function tryInstalledLogins({ members }: ExistingCluster, connection: Connection) {
  const request = { op: 'maintenance.report', body: { try_logins: true } } as const;
  const trials = await Promise.all(
    members.map((member) => send(connection, request, { member }, readLogins).catch(() => [])),
  );
  return {
    accepted: members.filter((_, at) => trials[at]?.some(isAccepted)),
    refused: members.filter((_, at) => trials[at]?.some(({ outcome }) => outcome === 'wrong login')),
  };
}

/** Whether NATS may not have the owner's login yet. A folder of 0.7.0 lacks the nodes' earlier password. */
function isPending({ draft }: ExistingCluster, owner: string): boolean {
  const { toAdd, toTry, isNodePasswordNew, earlierNodePasswords } = readState(draft);
  if (owner === NODE) return isNodePasswordNew && earlierNodePasswords.length === 0;
  return toAdd.includes(owner) || toTry.includes(owner);
}

async function compareUsers(
  cluster: ExistingCluster,
  auth: Auth,
  { refused, revoked }: Readonly<Record<'refused' | 'revoked', readonly string[]>>,
  { conflicts, warnings }: Comparison,
): Promise<void> {
  const { users } = await auth.userList();
  for (const user of users.filter((each) => !isKnown(cluster, each) && !revoked.includes(ownerOf(each)))) {
    const { roles } = await auth.userGet(user);
    const unknown = `the cluster has the user ${user}, whom the folder lacks`;
    const isManaged = stampOf(user) !== '' || roles.includes(MANAGED_ROLE);
    if (isManaged) conflicts.push(`${unknown} (if it is no longer used, delete it with quoratectl)`);
    else if (roles.includes(user)) warnings.push(`${unknown}. If another copy has added that user, use that copy`);
  }
  for (const app of cluster.appsInNats.filter((each) => !isPending(cluster, each))) {
    const own = users.filter((user) => ownerOf(user) === app);
    if (own.length === 0 && refused.includes(app)) {
      conflicts.push(`${app} was removed from NATS and the cluster (to record that here, use --remove-app ${app})`);
    }
  }
  const { roles } = await auth.roleList();
  for (const role of roles.filter((each) => each.startsWith(REMOVED_ROLE))) {
    const oldestValid = role.slice(REMOVED_ROLE.length);
    const app = ownerOf(oldestValid);
    const user = cluster.loginOf(app)?.user;
    if (user === undefined || user >= oldestValid || !isPending(cluster, app) || revoked.includes(app)) continue;
    conflicts.push(`${app} was added and removed since (if you have added it anew, delete the role ${role})`);
  }
}

/** The folder has only the hash of an old password, so it cannot try it at NATS. But the cluster drops it too. */
async function hasDroppedPassword(cluster: ExistingCluster, auth: Auth, owner: string): Promise<boolean> {
  const oldest = owner + stampOf(cluster.natsUsersOf(owner)[0] ?? '');
  // The user `root` is never deleted. It gets the current password instead.
  if (oldest === ROOT) return (await logIn(auth, ROOT, cluster.loginOf(ROOT)?.password ?? '')) !== undefined;
  const { users } = await auth.userList();
  const own = users.filter((user) => ownerOf(user) === owner && user !== ROOT);
  return own.length > 0 && own.every((user) => user > oldest);
}

/** Whether the folder has this user of the cluster, or has replaced or removed it. */
function isKnown(cluster: ExistingCluster, user: string): boolean {
  const owner = ownerOf(user);
  const { oldestValid, toAdd } = readState(cluster.draft);
  if (user === ROOT || user < (entryOf(oldestValid, owner) ?? '')) return true;
  if (cluster.natsUsersOf(owner).includes(natsUserOf(cluster.name, owner) + stampOf(user))) return true;
  // A password generated in an outdated copy has a later stamp than the user in use, so stamps prove nothing
  // for an owner in `toAdd`.
  return !toAdd.includes(owner) && user <= (cluster.loginOf(owner)?.user ?? '');
}
