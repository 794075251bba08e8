/** The process of a node's own NATS server: started again when it ends, and ended with the node. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Logger } from '../../actors/ports.js';
import { createLogThrottle } from '../../actors/stats/log-throttle.js';
import { realClock } from '../clock.js';
import { serverEnvironment } from '../up/nats-server.js';
import { supervise } from '../up/supervisor.js';

const FAILED_STARTS_MAX = 5;
const SECOND_PAUSE_MS = 250;
const LINES_KEPT = 8;
const STOP_MS = 1_000;

export interface ServerProcess {
  /** Resolves when the server cannot be started any more. */
  readonly failed: Promise<Error>;
  /** The server has served the node, so its start counts as a success. */
  worked(): void;
  /** Has the server read its configuration file again. */
  reload(): void;
  /** Ends a frozen server, after which another is started. False if none runs. */
  kill(): boolean;
  stop(): Promise<void>;
}

export function runServer(program: string, config: string, logger: Logger): ServerProcess {
  const output = serverOutput(logger);
  let child: ChildProcess;
  let [isUp, mustReload, failedStarts] = [false, false, 0];
  let fail: (error: Error) => void;
  const failed = new Promise<Error>((resolve) => (fail = resolve));
  const supervised = supervise({
    launch: () => {
      [isUp, mustReload] = [false, false];
      child = launch(program, config, output.add);
      return child;
    },
    pause_ms: () => (failedStarts === 0 ? 0 : SECOND_PAUSE_MS * 2 ** (failedStarts - 1)),
    ended: ({ code, signal, error }) => {
      failedStarts = isUp ? 0 : failedStarts + 1;
      isUp = false;
      const how = error?.message ?? (signal === null ? `exit code ${code}` : `killed by ${signal}`);
      if (failedStarts < FAILED_STARTS_MAX) logger.warn('the NATS server has ended, and is started again', { how });
      else fail(new Error(`the NATS server did not start, ${failedStarts} times in a row (${how}): ${output.last()}`));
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
    worked() {
      isUp = true;
      if (mustReload) reload();
    },
    reload,
    kill: () => child.kill('SIGKILL'),
    stop: () => supervised.stop(STOP_MS),
  };
}

/**
 * The server has a process group of its own, so that Ctrl-C reaches the node first. A shell beside it waits for the end
 * of a pipe from the node, and kills the server when the node has ended in any way, `kill -9` included.
 */
function launch(program: string, config: string, onLine: (line: string) => void): ChildProcess {
  const server = spawn(program, ['-c', config], {
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
    env: serverEnvironment,
  });
  if (server.pid === undefined) return server;
  createInterface(server.stderr).on('line', onLine);
  const script = 'read -r _; kill -KILL "$0"';
  const guard = spawn('/bin/sh', ['-c', script, String(server.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // Without a shell, the node's next start ends a server that was left behind.
  guard.on('error', () => undefined);
  server.once('exit', () => guard.kill('SIGKILL'));
  return server;
}

/** Keeps the server's last lines, and passes its complaints on to the node's log. */
function serverOutput(logger: Logger) {
  const lines: string[] = [];
  const complaints = createLogThrottle<Complaint>(
    realClock,
    ([text, fields], times) => logger.warn(text, { ...fields, ...(times > 1 && { times }) }),
    { quiet_ms: 60_000, kinds_max: 64 },
  );
  return {
    last: () => lines.join('\n'),
    add: (line: string): void => {
      if (lines.push(line) > LINES_KEPT) lines.shift();
      const said = /\[(?:WRN|ERR|FTL)\] (.*)/.exec(line)?.[1];
      const complaint = said === undefined ? null : complaintOf(said);
      // Ports and connection ids differ at each attempt.
      if (complaint !== null) complaints.note(said?.replace(/:\d+/g, '') ?? '', complaint);
    },
  };
}

type Complaint = readonly [text: string, fields: Record<string, string>];

function complaintOf(said: string): Complaint | null {
  // The passwords are in a file that only the node's user reads.
  if (said.startsWith('Plaintext passwords')) return null;
  const [, address = '', reason] = /^(\S+) - .*TLS route handshake error: (.*)/.exec(said) ?? [];
  if (reason !== undefined) {
    const advice = 'give all members the same peer key and cluster name, or certificates of one CA for their peer URLs';
    return ['the TLS handshake with a peer failed', { address, reason, do: advice }];
  }
  const dial = /^Error trying to connect to route[^:]*: (.*)/.exec(said)?.[1];
  return dial === undefined ? ['the NATS server reports', { said }] : ['a peer cannot be reached', { reason: dial }];
}
