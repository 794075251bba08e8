/** Accounts for tests of single actors, set directly in a store's table. */
import { userBy } from '../../common/api/principal.js';
import type { Accounts, WritableAccounts } from '../../common/auth/accounts.js';
import * as change from '../../common/auth/changes.js';
import { fromText } from '../../common/base/bytes.js';

export const OWNER = userBy('certificate', 'owner');
export const STRANGER = userBy('certificate', 'stranger');

/** `OWNER` has the role `role`, which may read and write the keys that begin with `a`. `STRANGER` has none. */
export function enableAuth(given: Accounts, role = 'a'): WritableAccounts {
  const auth = given as WritableAccounts;
  for (const name of ['root', 'owner', 'stranger']) change.addUser(auth, { name, hash: '', no_password: true });
  change.addRole(auth, { name: role });
  change.grantPermission(auth, { role, access: 'readwrite', key: fromText('a'), range_end: fromText('b') });
  change.grantRole(auth, { name: 'owner', role });
  change.grantRole(auth, { name: 'root', role: 'root' });
  change.enable(auth);
  return auth;
}
