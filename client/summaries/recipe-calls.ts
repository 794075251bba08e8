/** The calls that the summaries of tasks and of workflows have in common. */
import type { Client } from '../types.js';
import { isError } from '../../common/api/errors.js';

/** Retries that are under way at a time. */
const RETRIES_MAX = 128;

/** The shell's completion ends a name with a slash, which most recipes do not have. `folder` is one of the recipe's. */
export async function nameMeantBy(client: Client, typed: string, folder = ''): Promise<string> {
  if (!typed.endsWith('/')) return typed;
  // A narrow permission covers only the right name.
  const found = await client.kv.get(`${typed}/${folder}`, { prefix: true, countOnly: true }).catch((error: unknown) => {
    if (!isError(error, 'PermissionDenied')) throw error;
  });
  return found?.count ? typed : typed.slice(0, -1);
}

/** Returns the names that it has retried. */
export async function retryEach(names: readonly string[], retry: (name: string) => Promise<boolean>) {
  const retried = new Set<string>();
  for (let first = 0; first < names.length; first += RETRIES_MAX) {
    const batch = names.slice(first, first + RETRIES_MAX);
    const isRetried = await Promise.all(batch.map((name) => retry(name)));
    for (const name of batch.filter((_, at) => isRetried[at])) retried.add(name);
  }
  return retried;
}
