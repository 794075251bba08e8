/** The test's side of shim.c: builds it, and sets its trap. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';

const source = fileURLToPath(new URL('../../../../test/process/disk/shim.c', import.meta.url));
const TRAP_BYTES = 1024;
const LASTING = 2 ** 30;

const { EIO, EMFILE, ENOSPC } = constants.errno;
const effects = { report: 0, kill: -1, block: -2, EIO, EMFILE, ENOSPC };

export interface Trap {
  /** Extended shell patterns, for the name of a call and for its path. A `*` also matches slashes. */
  readonly calls: string;
  readonly files: string;
  readonly effect: keyof typeof effects;
  /** So many matching calls succeed first. */
  readonly skip?: number;
  /** Otherwise it springs once. */
  readonly isLasting?: boolean;
}

export function buildShim(library: string): void {
  execFileSync('cc', ['-shared', '-fPIC', '-U_FORTIFY_SOURCE', '-o', library, source, '-ldl']);
}

/** Only while no program has the file mapped. */
export function clearTrap(file: string): void {
  writeFileSync(file, Buffer.alloc(TRAP_BYTES));
}

export function setTrap(file: string, trap: Trap): void {
  const bytes = Buffer.alloc(TRAP_BYTES);
  bytes.writeInt32LE(trap.skip ?? 0, 4);
  bytes.writeInt32LE(trap.isLasting === true ? LASTING : 1, 8);
  bytes.writeInt32LE(effects[trap.effect], 12);
  bytes.write(trap.calls, 16);
  bytes.write(trap.files, 128);
  writeFileSync(file, bytes, { flag: 'r+' });
  // `is_set` comes last, so that a running program never sees half a trap.
  writeFileSync(file, Buffer.of(1), { flag: 'r+' });
}
