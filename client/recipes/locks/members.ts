/** Finds the members of a queue among the keys below its name, by a rule of common/api/lock-keys.ts. */
import type { MemberRule, Membership } from '../../../common/api/lock-keys.js';
import type { Bytes, GetOptions, GetResponse, KeyValue } from '../../types.js';
import { batchSizes } from '../../scope/batch-sizes.js';
import { asBytes, textOf } from '../reads.js';
import type { Scope } from '../../scope/scope.js';

export type Judge = (kv: KeyValue) => Membership;

export function judgeBelow<T extends Membership>(prefix: Bytes, rule: (...key: Parameters<MemberRule>) => T) {
  const { length } = asBytes(prefix);
  return (kv: KeyValue): T => rule(textOf(kv.key.subarray(length)), kv);
}

/** Yields the items that are members, in their order. */
export async function* membersAmong<T>(
  scope: Scope,
  items: readonly T[],
  judge: (item: T) => Membership,
): AsyncGenerator<T, undefined> {
  const isMember = async (item: T): Promise<boolean> => {
    const membership = judge(item);
    if (typeof membership === 'boolean') return membership;
    const { ttlMs } = await scope.send(({ lease }, call) => lease.timeToLive(membership, call));
    return ttlMs >= 0;
  };
  const possible = items.filter((item) => judge(item) !== false);
  for (let at = 0; at < possible.length; at += batchSizes.lease_lookups) {
    const batch = possible.slice(at, at + batchSizes.lease_lookups);
    const verdicts = await Promise.all(batch.map(isMember));
    yield* batch.filter((_, index) => verdicts[index]);
  }
}

/** The first member of a sorted range, without its value. The whole range is read only if its first key is none. */
export async function firstMember(
  scope: Scope,
  read: (range: GetOptions) => Promise<Pick<GetResponse, 'kvs' | 'header'>>,
  judge: Judge = () => true,
): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }> {
  const first = await read({ keysOnly: true, limit: 1 });
  if (first.kvs.every((kv) => judge(kv) === true)) return { kv: first.kvs[0], revision: first.header.revision };
  const { kvs, header } = await read({ keysOnly: true });
  const { value: kv } = await membersAmong(scope, kvs, judge).next();
  return { kv, revision: header.revision };
}
