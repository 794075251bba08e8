/** The value of a mutex's key, from which `quoratectl locks` names the holder. */
import type { LockOwner } from '../../../common/api/lock-keys.js';

interface Runtime {
  readonly pid?: number;
  readonly getBuiltinModule?: (name: 'os') => { hostname(): string };
}

/** A browser has none. */
const runtime = (globalThis as { process?: Runtime }).process;

function hostName(): string {
  try {
    return runtime?.getBuiltinModule?.('os').hostname() ?? '';
  } catch {
    // A sandbox may refuse it.
    return '';
  }
}

export const thisProcess = () => ({ host: hostName(), pid: runtime?.pid ?? 0 });

export function ownerRecord(standby: boolean): string {
  const lock_owner: LockOwner = { ...thisProcess(), standby, skips_data: true };
  return JSON.stringify({ lock_owner });
}
