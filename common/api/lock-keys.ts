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

/** The client's mutexes store this in their keys as `{"lock_owner":…}`. etcd's mutexes never read a value. */
export interface LockOwner {
  readonly host: string;
  readonly pid: number;
  /** The owner expects to wait for as long as the holder lives. */
  readonly standby: boolean;
}

/** What a member has seen of one lock. Times are by its own clock. */
export interface SeenQueue {
  /** When each key came, in that order. The order of loaded keys is unknown. */
  readonly keys: ReadonlyMap<string, { readonly queued_ms: number; readonly is_loaded: boolean }>;
  /** When the last key went that may have held the lock, or else when the first came. */
  readonly passed_ms: number;
}
