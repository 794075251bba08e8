/** The users and roles of a salvaged state. [safety] Damage must not open the keys to all clients. */
import { type Accounts, ROOT, type User } from '../../common/auth/accounts.js';
import { decodeCommand } from '../../common/formats/codec.js';
import type { Entry } from '../../common/raft-types.js';
import { type FileAccounts, unlessEmpty } from '../etcd-file/accounts.js';

export const accountsOf = ({ enabled, revision, users, roles }: Accounts): FileAccounts | null =>
  unlessEmpty({ enabled, revision, users: [...users.values()], roles: [...roles.values()] });

/** Enables auth if there is any sign that it was enabled. A lost root user is recreated without a usable password. */
export function accountsAfterLoss(auth: Accounts, entries: readonly Entry[]): FileAccounts | null {
  // Adding a user raises the auth revision. If the revision is too low, its row is lost, and with it the enabled flag.
  const isSwitchLost = auth.users.size >= auth.revision;
  if (!auth.enabled && !isSwitchLost && !showsAuthentication(entries, auth)) return accountsOf(auth);
  const users = new Map(auth.users);
  const revision = [...users.values()].reduce((last, user) => Math.max(last, user.password_revision), auth.revision);
  const lostRoot: User = { name: ROOT, hash: '', no_password: false, password_revision: revision, roles: [] };
  const root = users.get(ROOT) ?? lostRoot;
  users.set(ROOT, { ...root, roles: [...new Set([...root.roles, ROOT])].sort() });
  return { enabled: true, revision, users: [...users.values()], roles: [...auth.roles.values()] };
}

/** Whether the log has a user's command or an `auth enable` that no `auth disable` follows. */
function showsAuthentication(entries: readonly Entry[], { isInUse }: Accounts): boolean {
  for (const entry of entries.toReversed()) {
    if (entry.kind !== 'command') continue;
    const { operation, principal } = decodeCommand(entry.data);
    const isByRoot = principal?.type === 'user' && principal.name === ROOT;
    // Rejected commands are logged too, so only root's `auth disable` counts.
    if (operation.type === 'auth.disable' && isByRoot) return false;
    if (operation.type === 'auth.enable' || principal?.type === 'user') return true;
    // Only a cluster with users logs a command's author. So if the state has no auth rows, they were all lost.
    if (principal !== undefined && !isInUse) return true;
  }
  return false;
}
