/** Turns on a cluster's authentication. */
import type { Client } from '../../client/index.js';

export async function enableAuthWithRoot(auth: Client['auth'], password: string): Promise<void> {
  await auth.userAdd('root', password);
  await auth.userGrantRole('root', 'root');
  await auth.enable();
}
