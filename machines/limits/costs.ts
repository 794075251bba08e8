/** What a request costs at each meter. Operations that are not named here are never limited. */
import { defaultPut, defaultRange, isHeaderProbe } from '../../common/api/default-requests.js';
import type { Principal } from '../../common/api/principal.js';
import { isSingle, toName } from '../../common/api/ranges.js';
import { pairBytes, rangeBytes } from '../../common/api/sizes.js';
import type { TxnOperation, TxnRequest } from '../../common/api/store-types.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { mayPerform } from '../../common/auth/key-rules.js';
import { type AuthState, deny } from '../../common/auth/rights.js';
import { EMPTY } from '../../common/base/bytes.js';
import { contenders } from '../../common/operations/lock-queue.js';
import type { Request } from '../../common/operations/registry.js';
import type { Meter, MeterName } from './meter.js';
import { meterOf, type Meters, type Scope } from './meters.js';

/** For `read-bytes-per-second` the amount is the least share of the bucket that is reserved until the answer. */
export type Costs = Map<Meter, number>;

/** These bound how many reads can run before the first large answer is counted. */
const [RANGE_SHARE, KEY_SHARE] = [1 / 16, 1 / 256];

const read = ({ key, range_end }: KeyRange): TxnOperation => ({ range: { ...defaultRange(key), range_end } });
const write = (key: Uint8Array, value: Uint8Array = EMPTY): TxnOperation => ({ put: { ...defaultPut(key), value } });

/** The operation on keys that a request counts as. One with an empty key counts only for the user. */
export function countedAs(request: Request): TxnOperation | null {
  const { op, body } = request;
  if (op === 'kv.range') return isHeaderProbe(body) ? null : { range: body };
  if (op === 'kv.put') return { put: body };
  if (op === 'kv.delete') return { delete: body };
  if (op === 'kv.txn') return { txn: body };
  if (op === 'kv.history') return { range: defaultRange(body.key) };
  if (op === 'watch.history') return { txn: { compare: [], success: body.ranges.map(read), failure: [] } };
  if (op === 'lock.lock') return write(contenders(body.name).key);
  if (op === 'election.campaign') return write(contenders(body.name).key, body.value);
  if (op === 'election.proclaim') return write(body.leader.key, body.value);
  if (op === 'election.leader') return read(contenders(body.name));
  if (op === 'lease.grant') return write(EMPTY);
  return op === 'lease.list' || op === 'lease.timetolive' ? { range: defaultRange(EMPTY) } : null;
}

interface Pricing {
  readonly state: AuthState;
  readonly user: readonly Scope[];
  readonly prefixes: Meters | null;
  readonly now_ms: number;
}

export function costsOf(
  meters: Meters,
  state: AuthState,
  by: Principal,
  operation: TxnOperation,
  now_ms: number,
): Costs {
  // [safety] A user cannot use up the rate of a prefix to which it has no right.
  const prefixes = deny(state, by, mayPerform, operation) === null ? meters : null;
  return addOperation({ state, user: meters.ofUser(state, by), prefixes, now_ms }, new Map(), operation);
}

function addOperation(pricing: Pricing, costs: Costs, operation: TxnOperation): Costs {
  if ('txn' in operation) return addTransaction(pricing, costs, operation.txn);
  const { prefixes, user, now_ms } = pricing;
  const charge = (scopes: Scope[] = [], count: MeterName, size: MeterName, amount: number): Costs => {
    scopes.push(...user);
    for (const scope of scopes) {
      add(costs, meterOf(scope, count, now_ms), 1);
      add(costs, meterOf(scope, size, now_ms), amount);
    }
    return costs;
  };
  if ('range' in operation) {
    const share = isSingle(operation.range) ? KEY_SHARE : RANGE_SHARE;
    return charge(prefixes?.ofRange(operation.range), 'reads-per-second', 'read-bytes-per-second', share);
  }
  if ('delete' in operation && releasesLock(pricing.state, operation.delete)) return costs;
  const scopes = 'put' in operation ? prefixes?.ofKey(operation.put.key) : prefixes?.ofRange(operation.delete);
  const bytes = 'put' in operation ? pairBytes(operation.put) : rangeBytes(operation.delete);
  return charge(scopes, 'writes-per-second', 'write-bytes-per-second', bytes);
}

/** Only one branch runs, so each meter counts the more expensive one. */
function addTransaction(pricing: Pricing, costs: Costs, { compare, success, failure }: TxnRequest): Costs {
  const ofBranch = (branch: readonly TxnOperation[]): Costs =>
    branch.reduce<Costs>((sum, operation) => addOperation(pricing, sum, operation), new Map());
  const most = ofBranch(success.length + failure.length === 0 ? compare.map(read) : success);
  for (const [meter, amount] of ofBranch(failure)) most.set(meter, Math.max(amount, most.get(meter) ?? 0));
  for (const [meter, amount] of most) add(costs, meter, amount);
  return costs;
}

const add = (costs: Costs, meter: Meter, amount: number): Costs => costs.set(meter, (costs.get(meter) ?? 0) + amount);

/** The key of a lock ends with the id of its lease. A refused release would block all other contenders. */
function releasesLock({ leases }: AuthState, range: KeyRange): boolean {
  const key = toName(range.key);
  const id = isSingle(range) ? /\/([0-9a-f]{1,16})$/.exec(key)?.[1] : undefined;
  return id !== undefined && leases.keyFrom(BigInt.asIntN(64, BigInt(`0x${id}`)), key) === key;
}
