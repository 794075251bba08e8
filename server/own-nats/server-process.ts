/** The process of a node's own NATS server: started again when it ends, and ended with the node. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Logger } from '../../actors/ports.js';
import { realClock } from '../process/clock.js';
import { hasEnded } from '../process/process-control.js';
import { supervise } from '../process/supervisor.js';
import { type OwnNatsFiles, writePrivate } from './files.js';
import type { ServerLog } from './server-log.js';
import { launchNatsServer } from '../nats-server/launch.js';

const FAILED_STARTS_MAX = 5;
const SECOND_PAUSE_MS = 250;
const START_MS_MAX = 10_000;
const STOP_MS = 1_000;
/** The server is pinged twice in an election timeout, and is frozen after three without an answer. */
const PINGS_MISSED_MAX = 6;

export interface ServerProcess {
  /** Resolves when the server cannot be started any more. */
  readonly failed: Promise<Error>;
  /** Replaces a frozen server. It counts pings and not time, so that a stall of the node is not taken for one. */
  pinged(): void;
  /** The server has served the node, so its start counts as a success. */
  answered(): void;
  /** Has the server read its configuration file and certificates again. */
  reload(): void;
  /** Replaces the process, because a reload leaves routes open. Resolves when the former one has ended. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

export function runServer(program: string, files: OwnNatsFiles, logger: Logger, log: ServerLog): ServerProcess {
  let replaced: ChildProcess | undefined;
  let child: ChildProcess;
  let [isUp, mustReload, failedStarts, missed, launched_ms] = [false, false, 0, 0, 0];
  let fail: (error: Error) => void;
  const failed = new Promise<Error>((resolve) => (fail = resolve));
  const supervised = supervise({
    launch: () => {
      [isUp, mustReload, missed, launched_ms] = [false, false, 0, realClock.now_ms()];
      child = launchNatsServer(program, files.config, (line) => log.add(line));
      endWithNode(child);
      try {
        writePrivate(files.pid, `${child.pid ?? ''}\n`);
      } catch (error) {
        logger.warn("the NATS server's process id cannot be written", { error });
      }
      return child;
    },
    pause_ms: () => (failedStarts === 0 ? 0 : SECOND_PAUSE_MS * 2 ** (failedStarts - 1)),
    ended: ({ code, signal, error }) => {
      if (child === replaced) return true;
      failedStarts = isUp ? 0 : failedStarts + 1;
      isUp = false;
      const how = error?.message ?? (signal === null ? `exit code ${code}` : `killed by ${signal}`);
      if (failedStarts < FAILED_STARTS_MAX) logger.warn('the NATS server has ended, and is started again', { how });
      else fail(new Error(`the NATS server did not start, ${failedStarts} times in a row (${how}): ${log.last()}`));
      return failedStarts < FAILED_STARTS_MAX;
    },
  });
  // Before the server has set up its signals, SIGHUP would end it.
  const reload = (): void => {
    mustReload = !isUp;
    if (isUp) child.kill('SIGHUP');
  };
  return {
    failed,
    pinged() {
      if (++missed <= PINGS_MISSED_MAX || (!isUp && realClock.now_ms() - launched_ms < START_MS_MAX)) return;
      missed = 0;
      if (child.kill('SIGKILL')) logger.warn('the NATS server does not answer, and is killed');
    },
    answered() {
      [isUp, missed] = [true, 0];
      if (mustReload) reload();
    },
    reload,
    async restart() {
      [replaced, isUp] = [child, false];
      if (!hasEnded(child) && child.kill('SIGKILL')) await new Promise((ended) => child.once('exit', ended));
    },
    stop: () => supervised.stop(STOP_MS),
  };
}

/** A shell waits for the end of a pipe from the node, and then kills the server. That covers `kill -9` of the node. */
function endWithNode(server: ChildProcess): void {
  if (server.pid === undefined) return;
  const script = 'read -r _; kill -KILL "$0"';
  const guard = spawn('/bin/sh', ['-c', script, String(server.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Without a shell, the node's next start ends a server that was left behind.
  guard.on('error', () => undefined);
  server.once('exit', () => guard.kill('SIGKILL'));
}
