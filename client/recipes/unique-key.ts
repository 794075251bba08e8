/** Creates unique keys with a timestamp in their name, as etcd's recipes do. */
import { toBytes } from '../convert/requests.js';
import { compare, op } from '../txn.js';
import type { Bytes } from '../types.js';
import { kvsOf } from './reads.js';
import type { Session } from './session.js';
import { hiddenOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

export interface UniqueKey {
  readonly key: string;
  /** The key's create revision. */
  readonly revision: number;
}

/** The timestamp has 19 digits whatever the clock says, because the recipes know their keys by that. */
const nextKey = ({ client }: Scope, prefix: string): string =>
  `${prefix}/${String(hiddenOf(client).nextTimestamp()).padStart(19, '0')}`;

/** Puts `value` under `prefix/<timestamp>`. If the response is lost it rejects, and the key may exist. */
export async function putUnique(scope: Scope, prefix: string, value: Bytes): Promise<UniqueKey> {
  const bytes = toBytes('the value', value);
  const inLine = scope.with({ line: prefix });
  for (;;) {
    const key = nextKey(scope, prefix);
    const { succeeded, header } = await inLine.commit([compare.createRevision(key).equals(0)], [op.put(key, bytes)]);
    if (succeeded) return { key, revision: header.revision };
  }
}

/**
 * Like `putUnique`, on the session's lease, and for as long as the session lasts. An existing key with this lease is
 * ours, since the lease's process never uses a timestamp twice.
 */
export async function putUniqueOnLease(session: Session, prefix: string, value: Bytes): Promise<UniqueKey> {
  const { lease } = session;
  // A lock's readers and writers have different prefixes below its name, and one order.
  const scope = Scope.ofSession(session).with({ line: prefix.slice(0, prefix.lastIndexOf('/')) });
  for (;;) {
    const key = nextKey(scope, prefix);
    const isNew = compare.createRevision(key).equals(0);
    const { succeeded, header, responses } = await scope.commit(
      [isNew],
      [op.put(key, value, { lease })],
      [op.get(key)],
    );
    if (succeeded) return { key, revision: header.revision };
    const [found] = kvsOf(responses[0]);
    if (found?.lease === lease) return { key, revision: found.createRevision };
  }
}
