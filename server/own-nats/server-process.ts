/** The process of a node's embedded NATS server. It is restarted when it exits, and stopped with the node. */
import type { ChildProcess } from 'node:child_process';
import type { Logger } from '../../actors/shared/ports.js';
import { realClock } from '../system/clock.js';
import { hasEnded } from '../process/process-control.js';
import { supervise } from '../process/supervisor.js';
import { type OwnNatsFiles, writeTransient } from './files.js';
import type { ServerLog } from './server-log.js';
import { launchGuardedNatsServer } from '../nats-server/launch.js';

const FAILED_STARTS_MAX = 5;
/** The pause after a start that failed. It doubles with each further failure. */
const FIRST_PAUSE_MS = 250;
/** For this long, a server that has never answered is assumed to be starting, and is not killed. */
const START_MS_MAX = 10_000;
const STOP_MS = 1_000;
/** The server is pinged twice in an election timeout, and counts as frozen after three such timeouts. */
const PINGS_MISSED_MAX = 6;

export interface ServerProcess {
  /** Resolves when the server cannot be started any more. */
  readonly failed: Promise<Error>;
  /**
   * Counts a ping, and replaces the server if too many have gone unanswered. It counts pings instead of time, so that a
   * stall of the node is not mistaken for a frozen server.
   */
  pinged(): void;
  /** The server has served the node, so its start counts as a success. */
  answered(): void;
  /** Makes the server read its configuration file and certificates again. */
  reload(): void;
  /** Replaces the process, because a reload leaves routes open. Resolves when the old process has exited. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/** One process of the server, from its launch to its exit. */
interface Run {
  readonly child: ChildProcess;
  readonly launched_ms: number;
  /** The process has responded to the node, and has not exited since. */
  isUp: boolean;
  /** A reload was requested before the process was up. */
  mustReload: boolean;
  /** `restart` has killed the process, so its exit is not a failure. */
  isReplaced: boolean;
  missedPings: number;
}

export function runServer(program: string, files: OwnNatsFiles, logger: Logger, log: ServerLog): ServerProcess {
  let run: Run;
  let failedStarts = 0;
  const { promise: failed, resolve: fail } = Promise.withResolvers<Error>();
  const supervised = supervise({
    launch: () => {
      const launched_ms = realClock.now_ms();
      const child = launchGuardedNatsServer(program, files.config, (line) => log.add(line));
      run = { child, launched_ms, isUp: false, mustReload: false, isReplaced: false, missedPings: 0 };
      try {
        writeTransient(files.pid, `${child.pid ?? ''}\n`);
      } catch (error) {
        logger.warn("failed to write the NATS server's PID file", { error });
      }
      return child;
    },
    pause_ms: () => (failedStarts === 0 ? 0 : FIRST_PAUSE_MS * 2 ** (failedStarts - 1)),
    ended: ({ code, signal, error }) => {
      if (run.isReplaced) return true;
      // A shortage of file descriptors is temporary, so the start is retried.
      if (lacksDescriptor(error)) failedStarts = 1;
      else failedStarts = run.isUp ? 0 : failedStarts + 1;
      run.isUp = false;
      const how = error?.message ?? (signal === null ? `exit code ${code}` : `killed by ${signal}`);
      const startsAgain = failedStarts < FAILED_STARTS_MAX;
      if (startsAgain) logger.warn('NATS server exited; restarting it', { how, subcode: 'nats-exited' });
      else fail(new Error(`the NATS server failed to start ${failedStarts} times in a row (${how}): ${log.last()}`));
      return startsAgain;
    },
  });
  // Before the server has set up its signals, SIGHUP would kill it.
  const reload = (): void => {
    run.mustReload = !run.isUp;
    if (run.isUp) run.child.kill('SIGHUP');
  };
  return {
    failed,
    pinged() {
      run.missedPings++;
      const isStarting = !run.isUp && realClock.now_ms() - run.launched_ms < START_MS_MAX;
      if (run.missedPings <= PINGS_MISSED_MAX || isStarting) return;
      run.missedPings = 0;
      const wasRunning = run.child.kill('SIGKILL');
      if (wasRunning) logger.warn('NATS server is not responding; killing it');
    },
    answered() {
      run.isUp = true;
      run.missedPings = 0;
      if (run.mustReload) reload();
    },
    reload,
    async restart() {
      const { child } = run;
      run.isReplaced = true;
      run.isUp = false;
      if (hasEnded(child)) return;
      const wasRunning = child.kill('SIGKILL');
      if (wasRunning) await new Promise((ended) => child.once('exit', ended));
    },
    stop: () => supervised.stop(STOP_MS),
  };
}

const lacksDescriptor = (error: NodeJS.ErrnoException | undefined): boolean =>
  error?.code === 'EMFILE' || error?.code === 'ENFILE';
