/** Gives the cluster the users of the folder. Each step can be repeated, so an interrupted run does no harm. */
import { isError } from '../../../common/api/errors.js';
import { ROOT } from '../../../common/auth/accounts.js';
import type { ExistingCluster } from '../existing.js';
import { entryOf, readState } from '../folder/state.js';
import { ownerOf } from '../logins.js';
import { initCommand } from '../steps.js';
import { type Auth, logIn } from './connecting.js';

/** A role without permissions. It distinguishes the applications of `quorate init` from users added by hand. */
export const MANAGED_ROLE = 'quorate.init';

/** Begins the name of a role without permissions. The rest is the oldest user that a removed application may get. */
export const REMOVED_ROLE = 'quorate.removed.';

type Say = (line: string) => void;

export class ClusterUsers {
  constructor(
    private readonly auth: Auth,
    private readonly cluster: ExistingCluster,
    private readonly isEnabled: boolean,
    private readonly say: Say,
  ) {}

  /** Adds the current user of root or an application. Returns why the folder's login does not work, if it does not. */
  async add(owner: string): Promise<string | undefined> {
    const { auth, cluster, isEnabled } = this;
    const { user = owner, password = '' } = cluster.loginOf(owner) ?? {};
    const users = await this.#usersOf(owner);
    const earlier = users.filter((each) => each < user).at(-1);
    const isNew = !isEnabled || readState(cluster.draft).toAdd.includes(owner);
    if (users.includes(user)) {
      const isRequired = isNew || owner === ROOT;
      if (isEnabled && (await logIn(auth, user, password)) === undefined) {
        const command = initCommand(cluster, `--new-password ${owner}`);
        const problem = `the cluster refuses the folder's password of ${user}. To get a new one, run: ${command}`;
        if (isRequired) return problem;
        this.say(`Warning: ${problem}`);
      }
      // Otherwise an interrupted run may have left the user without its roles.
      if (!isRequired) return undefined;
    } else if (users.some((each) => each > user)) {
      return `the cluster has a newer user than ${user}, so this copy of the folder is outdated. Use the current one`;
    } else if (isNew || earlier !== undefined) {
      await auth.userAdd(user, password);
      this.say(`User ${user} created`);
    } else {
      this.say(
        `The cluster has no user for ${owner}. To add it again, run: ${initCommand(cluster, `--add-app ${owner}`)}`,
      );
      return undefined;
    }
    const roles = earlier === undefined ? [await this.#ownRole(owner)] : (await auth.userGet(earlier)).roles;
    for (const role of new Set(owner === ROOT ? [await this.#ownRole(ROOT), ...roles] : roles))
      await auth.userGrantRole(user, role);
    return undefined;
  }

  /** Gives the application's users MANAGED_ROLE, so that an older copy of the folder can see that it lacks them. */
  async mark(app: string): Promise<void> {
    for (const user of await this.#usersOf(app)) {
      if ((await this.auth.userGet(user)).roles.includes(MANAGED_ROLE)) continue;
      await this.#addRole(MANAGED_ROLE);
      await this.auth.userGrantRole(user, MANAGED_ROLE);
    }
  }

  /** Deletes the users whose passwords were revoked. The user `root` cannot be deleted, so it gets the new password. */
  async dropOld(owner: string, oldestValid: string): Promise<void> {
    const { auth } = this;
    for (const user of await this.#usersOf(owner)) {
      if (user < oldestValid && user !== ROOT) await this.#delete(user);
    }
    const login = this.cluster.loginOf(owner);
    if (owner !== ROOT || login?.user !== oldestValid || !(await this.#usersOf(ROOT)).includes(ROOT)) return;
    if (this.isEnabled && (await logIn(auth, ROOT, login.password)) !== undefined) return;
    await auth.userChangePassword(ROOT, login.password);
    this.say(`User root now has the password of ${login.user}`);
  }

  /** Leaves a trace, because an older copy of the folder may still take the application for one to be added. */
  async remove(app: string): Promise<void> {
    const oldestValid = entryOf(readState(this.cluster.draft).oldestValid, app);
    if (oldestValid !== undefined) await this.#addRole(REMOVED_ROLE + oldestValid);
    for (const user of await this.#usersOf(app)) await this.#delete(user);
    await this.auth.roleDelete(app).catch((error: unknown) => {
      if (!isError(error, 'RoleNotFound')) throw error;
    });
  }

  async enableAuth(): Promise<void> {
    const { auth } = this;
    if (!(await this.#usersOf(ROOT)).includes(ROOT))
      await auth.userAdd(ROOT, this.cluster.loginOf(ROOT)?.password ?? '');
    await auth.userGrantRole(ROOT, ROOT);
    await auth.enable();
    this.say('Authentication Enabled');
  }

  /** The oldest first. */
  async #usersOf(owner: string): Promise<readonly string[]> {
    const { users } = await this.auth.userList();
    return users.filter((user) => ownerOf(user) === owner).sort();
  }

  /** Adds the role that has the owner's name, and returns that name. */
  async #ownRole(owner: string): Promise<string> {
    await this.#addRole(owner);
    if (owner !== ROOT) await this.auth.roleGrantPermission(owner, `/${owner}/`, 'readwrite', { prefix: true });
    return owner;
  }

  async #addRole(role: string): Promise<void> {
    await this.auth.roleAdd(role).catch((error: unknown) => {
      if (!isError(error, 'RoleAlreadyExist')) throw error;
    });
  }

  async #delete(user: string): Promise<void> {
    await this.auth.userDelete(user);
    this.say(`User ${user} deleted`);
  }
}
