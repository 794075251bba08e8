/** Starts the process of a NATS server, and stops a server that an earlier run has left behind. */
import { type ChildProcess, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { ConfigError } from '../config/config.js';
import { commandLineOf, endProcess, isAlive } from '../process/process-control.js';

const LEFTOVER_MAX_MS = 1_000;

/** For the few messages of one cluster, several threads wake each other up more than they help. */
const serverEnvironment = { GOMAXPROCS: '1', ...process.env };

/** The server has a process group of its own, so that Ctrl-C reaches the nodes first. */
const serverOptions = { detached: true, env: serverEnvironment };

/** The guard reads the server's pid, waits until its input closes, and kills the server. */
const GUARD = 'read -r pid || exit; read -r _; kill -KILL "$pid"';
/** A shell writes its own pid to the guard, closes that pipe, and becomes the server. */
const TELL_GUARD = 'echo $$ >&3; exec "$0" "$@" 3>&-';

/** The server outlives this process if that is killed. */
export const launchNatsServer = (program: string, config: string): ChildProcess =>
  spawn(program, ['-c', config], { ...serverOptions, stdio: 'ignore' });

/**
 * The server ends with this process, even at `kill -9`: that closes the input of a guard, which is there before the
 * server. Without a shell, only `endLeftover` stops it. `onLine` receives the server's log.
 */
export function launchGuardedNatsServer(program: string, config: string, onLine: (line: string) => void): ChildProcess {
  const guard = spawn('/bin/sh', ['-c', GUARD], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  guard.on('error', () => undefined);
  const server =
    guard.pid === undefined
      ? spawn(program, ['-c', config], { ...serverOptions, stdio: ['ignore', 'ignore', 'pipe'] })
      : spawn('/bin/sh', ['-c', TELL_GUARD, program, '-c', config], {
          ...serverOptions,
          stdio: ['ignore', 'ignore', 'pipe', guard.stdin],
        });
  // [safety] Another process may get the pid of a server that has ended.
  const endGuard = (): void => {
    if (guard.pid !== undefined) guard.kill('SIGKILL');
  };
  if (server.pid === undefined) endGuard();
  else server.once('exit', endGuard);
  if (server.stderr) createInterface(server.stderr).on('line', onLine);
  return server;
}

/** A server may outlive a parent that was killed. [safety] It is stopped only if it uses this configuration file. */
export async function endLeftover(pidFile: string, config: string): Promise<void> {
  const pid = Number(await readFile(pidFile, 'utf8').catch(() => ''));
  if (!(pid > 0) || !isAlive(pid) || !commandLineOf(pid).includes(config)) return;
  await endProcess(pid, LEFTOVER_MAX_MS).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPERM') throw error;
    throw new ConfigError(
      `a NATS server from an earlier run is still running, and belongs to another user. Run: sudo kill ${pid}`,
    );
  });
}
