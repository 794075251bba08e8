/** The processes of this machine: from /proc, or from `ps` where there is none. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  /** The start time, greater for a later process. It distinguishes processes that have had the same pid. */
  readonly started: number;
  /** Whether Ctrl-C at its terminal reaches it. */
  readonly isForeground: boolean;
  /** The process's initial environment; empty if it may not be read. */
  environment(): string;
}

/** All processes except zombies. */
export const listProcesses = (): readonly ProcessEntry[] => (existsSync('/proc/self/stat') ? fromProc() : fromPs());

export const ownProcess = () => listProcesses().find(({ pid }) => pid === process.pid);

/** The path of an open file of a process; empty where that is not known. */
export const openFileOf = (pid: number, descriptor: number): string =>
  orEmpty(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`));

/** A file in a process's folder of /proc; empty where it cannot be read. */
export const processFile = (pid: number, file: string): string =>
  orEmpty(() => readFileSync(`/proc/${pid}/${file}`, 'latin1'));

function fromProc(): readonly ProcessEntry[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.flatMap((pid) => {
    const stat = processFile(pid, 'stat');
    // The fields of proc_pid_stat(5) after the program's name, which may hold spaces and brackets.
    const [state, parent, group, , , foregroundGroup, ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const threads = Number(rest[11]);
    const started = Number(rest[13]);
    if (stat === '' || (state === 'Z' && threads <= 1)) return [];
    const isForeground = group === foregroundGroup;
    return { pid, parent: Number(parent), started, isForeground, environment: () => processFile(pid, 'environ') };
  });
}

function fromPs(): readonly ProcessEntry[] {
  const columns = ['pid=', 'ppid=', 'stat=', 'lstart=', 'command='].flatMap((column) => ['-o', column]);
  const env = { ...process.env, LC_ALL: 'C' };
  const { stdout } = spawnSync('ps', ['axeww', ...columns], { env, encoding: 'latin1', maxBuffer: Infinity });
  const rows = (stdout ?? '').matchAll(/^ *(\d+) +(\d+) +([^Z\s]\S*) +(.{24})(.*)$/gm);
  return [...rows].map(([, pid, parent, state = '', started = '', command = '']) => ({
    pid: Number(pid),
    parent: Number(parent),
    started: Date.parse(started),
    isForeground: state.includes('+'),
    environment: () => command,
  }));
}

function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return ''; // it has ended, or is another user's
  }
}
