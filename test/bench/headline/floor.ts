/** The floor: what a replicated, synced put costs on Node.js and NATS with nothing else. */
import { type ChildProcess, fork } from 'node:child_process';
import { endChild } from '../../../server/process/process-control.js';
import { startNatsServer } from '../../process/support/nats-server.js';
import { freePorts } from '../../process/support/ports.js';
import { endWithThisProcess } from '../../process/support/processes.js';
import type { Cluster } from '../system.js';
import { directoryOnDisk, removeDirectory } from '../../support/directories.js';

const STOP_MAX_MS = 10_000;
const members = ['0', '1', '2'];

export async function startFloor(): Promise<Cluster> {
  const nats = await startNatsServer();
  const ports = await freePorts(members.length);
  const directory = directoryOnDisk();
  const program = new URL('floor-member.js', import.meta.url);
  const children = members.map((id, at) =>
    endWithThisProcess(fork(program, [id, nats.url, String(ports[at]), directory])),
  );
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((child) => endChild(child, STOP_MAX_MS)));
    await nats.stop();
    removeDirectory(directory);
  };
  try {
    await Promise.all(children.map(untilReady));
  } catch (error) {
    await stop();
    throw error;
  }
  const pid = (member: string): number => children[Number(member)]?.pid ?? 0;
  const refuse = () => Promise.reject(new Error('the floor cannot restart a member'));
  return {
    target: { servers: ports.map((port) => `http://127.0.0.1:${port}`), cluster_name: '' },
    members,
    pid,
    pids: [nats.pid, ...members.map(pid)],
    leader: () => Promise.resolve('0'),
    caughtUp: () => Promise.resolve(),
    kill: refuse,
    start: refuse,
    stop,
  };
}

const untilReady = (child: ChildProcess): Promise<unknown> =>
  new Promise((resolve, reject) => {
    child.once('message', resolve).once('error', reject);
    child.once('exit', (code, signal) => reject(new Error(`a member of the floor ended with ${signal ?? code}`)));
  });
