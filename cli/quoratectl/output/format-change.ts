/** The word for a change in a key's history. */
import type { KeyChange } from '../../../client/history-types.js';

export function actionOf({ type, kv, cause }: KeyChange): string {
  if (type === 'put') return kv.version === 1 ? 'created' : 'changed';
  return cause === 'user' ? 'deleted' : `deleted (${cause})`;
}
