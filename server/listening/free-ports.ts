/** Finds ports of the loopback interface that nothing listens on. */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { realRandom } from '../system/clock.js';
import { portState } from './listen.js';

/**
 * These ports are below the range for outgoing connections, so a server that is down for a while finds its port free
 * again. They are also below Kubernetes' NodePorts, which look free although their connections are sent elsewhere.
 */
const SERVER_PORTS = { from: 20_000, to: 30_000 } as const;

/** Long enough for a server to start and listen. */
const CLAIM_MS = 10_000;

/** Finds consecutive ports that are free at this moment, not `promised`, and not just drawn by another process. */
export async function freePorts(count: number, promised: readonly number[] = []): Promise<readonly number[]> {
  const draw = (): number => realRandom.below(SERVER_PORTS.from, SERVER_PORTS.to - count);
  for (;;) {
    const ports = await findFreePorts(count, draw, promised);
    const claims = await Promise.all(ports.map(claimPort));
    if (claims.every(Boolean)) return ports;
  }
}

/**
 * A port looks free until its server has started. So the UDP port of the same number is held for a while, which only
 * one process can do, and which is not in the server's way. Resolves with false if it is held already.
 */
export function claimPort(port: number): Promise<boolean> {
  const socket = createSocket({ type: 'udp4', signal: AbortSignal.timeout(CLAIM_MS) }).unref();
  return new Promise((resolve) => {
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EADDRINUSE'));
    socket.bind(port, '127.0.0.1', () => resolve(true));
  });
}

export const portsFrom = (first: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => first + index);

/** Tries `count` consecutive ports from each `nextFirst()` on, until all are free at this moment. */
export async function findFreePorts(count: number, nextFirst: () => number, promised: readonly number[] = []) {
  for (;;) {
    const ports = portsFrom(nextFirst(), count);
    if (ports.some((port) => promised.includes(port))) continue;
    const problem = await whyNot(ports);
    if (problem === undefined) return ports;
    if (problem.code !== 'EADDRINUSE') throw problem;
  }
}

/** Why these ports cannot all be bound now; undefined if they can. */
export async function whyNot(ports: readonly number[]): Promise<NodeJS.ErrnoException | undefined> {
  const problems = (await Promise.all(ports.map(problemOf))).filter((problem) => problem !== undefined);
  return problems.find(({ code }) => code !== 'EADDRINUSE') ?? problems[0];
}

/** Why a port cannot be bound now; undefined if it can. */
export async function problemOf(port: number): Promise<NodeJS.ErrnoException | undefined> {
  const listener = createServer();
  const problem = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
    listener.once('error', resolve).listen(port, '127.0.0.1', () => resolve(undefined));
  });
  await new Promise((resolve) => listener.close(resolve));
  return problem ?? (process.platform === 'linux' ? undefined : listenerOn(port));
}

/** macOS lets us bind a port of 127.0.0.1 that another program has on every address, and gives us its clients. */
async function listenerOn(port: number): Promise<NodeJS.ErrnoException | undefined> {
  if ((await portState({ host: '127.0.0.1', port })) !== 'open') return undefined;
  return Object.assign(new Error(`another program listens on port ${port}`), { code: 'EADDRINUSE' });
}
