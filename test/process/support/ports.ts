/** Ports for the servers of tests. No port is given out twice while the process that asked for it lives. */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const host = '127.0.0.1';
/** Below the ports that nodes choose for themselves, and those of outgoing connections. */
const range = { from: 15_000, to: 20_000 };

/** The UDP port of the same number serves as a lock: it leaves the TCP port free, and ends with this process. */
export async function reservePort(port: number): Promise<boolean> {
  const lock = createSocket('udp4').unref();
  const listener = createServer();
  try {
    await new Promise<void>((resolve, reject) => lock.once('error', reject).bind(port, host, resolve));
    await once(listener.listen(port, host), 'listening');
    await once(listener.close(), 'close');
    return true;
  } catch (error) {
    lock.close();
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}

/** Reserves `count` consecutive ports. */
export async function freePorts(count: number): Promise<readonly number[]> {
  for (;;) {
    const first = randomInt(range.from, range.to - count);
    const ports = Array.from({ length: count }, (_, index) => first + index);
    if ((await Promise.all(ports.map(reservePort))).every(Boolean)) return ports;
  }
}

export const freeUrl = async (): Promise<string> => (await freeUrls(1)).join();

export const freeUrls = async (count: number): Promise<string[]> =>
  (await freePorts(count)).map((port) => `http://${host}:${port}`);
