/** Recognizes the keys of locks and elections. A key is a string with a character for each byte. */

export interface LockKey {
  readonly name: string;
  readonly mode: 'lock' | 'read' | 'write' | 'permit';
  /** False if the key is named after a lease other than its own: a waiter in the lock service, or no lock at all. */
  readonly is_certain: boolean;
}

/** The keys of a semaphore with N permits are below `NAME/permits/N`, which is their `LockKey.name`. */
export function readSemaphoreName(name: string): { readonly name: string; readonly permits: number } | undefined {
  const found = /\/permits\/([1-9]\d{0,14})$/.exec(name);
  return found === null ? undefined : { name: name.slice(0, found.index), permits: Number(found[1]) };
}

/** A semaphore's key ends in `NANOSECONDS-LEASE_IN_HEX`. Its name alone could also be that of a mutex. */
export const isPermitKey = (key: string): boolean => /\/permits\/\d+\/\d+--?[0-9a-f]+$/.test(key);

/** Reads `NAME/LEASE_IN_HEX`, `NAME/read/NANOSECONDS`, `NAME/write/NANOSECONDS` and a semaphore's keys. */
export function readLockKey(key: string, lease: bigint): LockKey | undefined {
  const slash = key.lastIndexOf('/');
  if (slash < 0 || lease === 0n) return undefined;
  const name = key.slice(0, slash);
  const last = key.slice(slash + 1);
  if (/^-?[0-9a-f]{1,16}$/.test(last)) {
    const is_certain = last === lease.toString(16) || last === BigInt.asUintN(64, lease).toString(16);
    return { name, mode: 'lock', is_certain };
  }
  const isPermit = last.endsWith(`-${lease.toString(16)}`) && readSemaphoreName(name) !== undefined;
  if (isPermit) return { name, mode: 'permit', is_certain: true };
  if (!/^\d{18,19}$/.test(last)) return undefined;
  const mode = (['read', 'write'] as const).find((each) => name.endsWith(`/${each}`));
  return mode && { name: name.slice(0, -mode.length - 1), mode, is_certain: true };
}

/** The keys of task claims and of double barriers, which stand for a running program as those of locks do. */
const CLAIM_OR_WAITER = /\/claim\/|\/waiters\/\d{18,19}$/;

/** Whether a key is named after its own lease, as only a lock's or an election's is. */
export const isSurelyContenderKey = (key: string, lease: bigint): boolean =>
  lease !== 0n &&
  (readLockKey(key, lease)?.is_certain === true || (key.endsWith(`/${lease}`) && lease >= DRAWN_SURELY_MIN));

/** Whether a key is, or was, a program's place in a lock, an election or a similar recipe. */
export function isContenderKey(key: string, lease: bigint): boolean {
  if (lease === 0n) return false;
  const last = key.slice(key.lastIndexOf('/') + 1);
  // A waiter in the lock service is on a lease other than the one that it is named after.
  const isWaiter = /[a-f]/.test(last) && (leaseNamedBy(last) ?? 0n) >= DRAWN_MOSTLY_MIN;
  return isSurelyContenderKey(key, lease) || isWaiter || CLAIM_OR_WAITER.test(key);
}

/** What a key's record tells besides its name. */
export interface StoredKey {
  readonly lease: bigint;
  readonly version: number;
}

/** Whether a key is in a recipe's queue. A lease id means that it is if that lease exists. */
export type Membership = boolean | bigint;

/** Judges a key by its `path`, the part after the recipe's prefix. */
export type MemberRule = (path: string, stored: StoredKey) => Membership;

/** Every contender puts its key with a lease. [safety] But an editor may have saved it again without. */
const mayBeQueued = ({ lease, version }: StoredKey): boolean => lease !== 0n || version > 1;

/** Of the ids that a cluster draws, one in two billion is lower than the first, and one in 2,048 than the second. */
const DRAWN_SURELY_MIN = 2n ** 32n;
const DRAWN_MOSTLY_MIN = 2n ** 52n;

/** The lease that a key is named after: in hex, signed or not, or in decimal by the elections of npm's etcd3. */
export function leaseNamedBy(path: string): bigint | undefined {
  if (/^[1-9]\d{16,18}$/.test(path)) return BigInt.asIntN(64, BigInt(path));
  const [, sign, digits] = /^(-?)([1-9a-f][0-9a-f]{0,15})$/.exec(path) ?? [];
  if (digits === undefined) return undefined;
  const size = BigInt(`0x${digits}`);
  return BigInt.asIntN(64, sign === '-' ? -size : size);
}

/** The lease that the last part of a key is named after. */
export const leaseOfKey = (key: string): bigint | undefined => leaseNamedBy(key.slice(key.lastIndexOf('/') + 1));

/**
 * The key of a mutex or a candidate. It may be on another lease than it is named after: a waiter in the lock service
 * is, and so is a key that was edited. It differs from data like `order/17` only in that the named lease exists.
 *
 * [safety] A name that looks like a drawn id counts even without that lease. The lock service may grant it only when
 * the waiter wins, and an edited key outlives it, and keeps its holder's guard true.
 */
export function leaseKeyRule(path: string, stored: StoredKey): Membership {
  const named = leaseNamedBy(path);
  if (named === undefined || !mayBeQueued(stored)) return false;
  if (named === stored.lease || path === String(stored.lease)) return true;
  const drawn_min = stored.lease === 0n ? DRAWN_MOSTLY_MIN : DRAWN_SURELY_MIN;
  // A date or a timestamp is far more often rewritten than a lease's id has no letter.
  const isDecimalData = stored.lease === 0n && /^\d+$/.test(path);
  const looksDrawn = path.length <= 16 && named >= drawn_min && !isDecimalData;
  return looksDrawn || named;
}

/** A key that is named after the time in nanoseconds. [safety] A machine's clock may begin at 1970. */
export const isTimeKey = (path: string, stored: StoredKey): boolean => /^\d{10,19}$/.test(path) && mayBeQueued(stored);

/** The keys of a lock: those of mutexes, readers and writers. */
export function lockKeyRule(path: string, stored: StoredKey): Membership {
  const time = /^(?:read|write)\/(\d+)$/.exec(path)?.[1];
  return time === undefined ? leaseKeyRule(path, stored) : isTimeKey(time, stored);
}

/** The keys of a semaphore, by their path below `NAME/permits/`. */
export function isPermit(path: string, stored: StoredKey): boolean {
  const [, time, lease] = /^[1-9]\d*\/(\d+)-(-?[0-9a-f]{1,16})$/.exec(path) ?? [];
  if (time === undefined || !mayBeQueued(stored)) return false;
  return lease === stored.lease.toString(16) || (stored.version > 1 && isTimeKey(time, stored));
}

/** The client's mutexes store this in their keys as `{"lock_owner":…}`. etcd's mutexes never read a value. */
export interface LockOwner {
  readonly host: string;
  readonly pid: number;
  /** The owner expects to wait for as long as the holder lives. */
  readonly standby: boolean;
  /** The owner waits only for the keys of `lockKeyRule`. All others wait for every key below the name. */
  readonly skips_data?: boolean;
}

/** What a member has seen of one lock. Times are by its own clock. */
export interface SeenQueue {
  /** When each key came, in that order. The order of loaded keys is unknown. */
  readonly keys: ReadonlyMap<string, { readonly queued_ms: number; readonly is_loaded: boolean }>;
  /** When the last key went that may have held the lock, or else when the first came. */
  readonly passed_ms: number;
}
