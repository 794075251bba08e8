/** Creates unique keys with a timestamp in their name, as etcd's recipes do. */
import { clockOf, nextTimestamp } from '../clock.js';
import { toBytes } from '../convert/requests.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client } from '../types.js';
import { kvsOf } from './reads.js';
import type { Session } from './session.js';
import { UNTIL_OUTCOME } from '../connection/call.js';
import { inOrder } from '../connection/send/ordered-writes.js';
import { retryUntilDone } from '../connection/wait.js';

export interface UniqueKey {
  readonly key: string;
  /** The key's create revision. */
  readonly revision: number;
}

/** The timestamp has 19 digits whatever the clock says, because the recipes know their keys by that. */
const nextKey = (client: Client, prefix: string): string =>
  `${prefix}/${String(nextTimestamp(client)).padStart(19, '0')}`;

/** Puts `value` under `prefix/<timestamp>`. If the response is lost it rejects, and the key may exist. */
export async function putUnique(
  client: Client,
  prefix: string,
  value: Bytes,
  options?: CallOptions,
): Promise<UniqueKey> {
  const bytes = toBytes('the value', value);
  for (;;) {
    const key = nextKey(client, prefix);
    const put = op.put(key, bytes);
    const create = (call: CallOptions) =>
      client.kv.txn().if(compare.createRevision(key).equals(0)).then(put).commit(call);
    const { succeeded, header } = await inOrder(client, { name: prefix, call: options }, create);
    if (succeeded) return { key, revision: header.revision };
  }
}

/**
 * Like `putUnique`, on the session's lease, and retried until the outcome is certain. An existing key with this lease
 * is ours, since the lease's process never uses a timestamp twice.
 */
export async function putUniqueOnLease(
  session: Session,
  prefix: string,
  value: Bytes,
  signal: AbortSignal,
): Promise<UniqueKey> {
  const { client, lease } = session;
  // A lock's readers and writers have different prefixes below its name, and one order.
  const line = prefix.slice(0, prefix.lastIndexOf('/'));
  // A put that has timed out could arrive after the key was released, and would stay for as long as the session.
  const order = { name: line, call: { signal, [UNTIL_OUTCOME]: true } };
  for (;;) {
    const key = nextKey(client, prefix);
    const create = (call: CallOptions) =>
      client.kv
        .txn()
        .if(compare.createRevision(key).equals(0))
        .then(op.put(key, value, { lease }))
        .else(op.get(key))
        .commit(call);
    const { succeeded, header, responses } = await retryUntilDone(clockOf(client), signal, () =>
      inOrder(client, order, create),
    );
    if (succeeded) return { key, revision: header.revision };
    const [found] = kvsOf(responses[0]);
    if (found?.lease === lease) return { key, revision: found.createRevision };
  }
}
