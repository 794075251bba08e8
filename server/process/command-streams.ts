/**
 * Standard streams that other programs can share. Node.js's own streams make a pipe non-blocking for all who have it
 * open, whose writes then fail when it is full. They also stop the event loop, and so the renewal of leases, at a
 * paused terminal, or once a child has made the pipe blocking again. These streams leave the mode alone, and wait in
 * the thread pool. Unlike a server's log, they drop nothing, and need no optional package for sockets.
 */
import { fstatSync, read, write, writeFileSync } from 'node:fs';
import { Writable } from 'node:stream';
import { isatty, WriteStream } from 'node:tty';
import { promisify } from 'node:util';
import { pause } from './clock.js';

const READ_BYTES = 64 * 1024;
const RETRY_MAX_MS = 50;
const BACKLOG_BYTES_MAX = 1024 * 1024;

/** Replaces `process.stdout` and `process.stderr`. Avoiding them is not enough: closing any socket opens the latter. */
export function shareStandardStreams(): void {
  const stdout = outputTo(1);
  // One queue for both keeps the order of their lines.
  const stderr = areStreamsJoined() ? stdout : outputTo(2);
  Object.defineProperties(process, { stdout: { value: stdout }, stderr: { value: stderr } });
}

export function areStreamsJoined(): boolean {
  const stdout = fstatSync(1, { bigint: true });
  const stderr = fstatSync(2, { bigint: true });
  return stdout.ino !== 0n && stdout.ino === stderr.ino && stdout.dev === stderr.dev;
}

function outputTo(fd: number): Writable {
  const isFile = fstatSync(fd).isFile();
  const writeAll = async (bytes: Buffer): Promise<void> => {
    if (isFile) return writeFileSync(fd, bytes);
    let at = 0;
    while (at < bytes.length) at += (await whenReady(() => promisify(write)(fd, bytes, at))).bytesWritten;
  };
  const stream = new Writable({
    writev: (writes, done) => {
      const chunks = writes.map(({ chunk }) => chunk as Buffer);
      // A failure does not destroy the stream: a full disk may have space for the next line.
      void writeAll(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks))
        .catch((error: unknown) => stream.emit('error', error))
        .then(() => done());
    },
  });
  stream.on('error', () => undefined);
  return Object.assign(stream, { fd }, isatty(fd) && { isTTY: true, columns: new WriteStream(fd).columns });
}

/** Another program may have made the descriptor non-blocking. */
async function whenReady<T>(attempt: () => Promise<T>): Promise<T> {
  for (let delay_ms = 1; ; delay_ms = Math.min(2 * delay_ms, RETRY_MAX_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
    }
    await pause(delay_ms);
  }
}

/** Resolves once all earlier writes have been taken, or have failed. */
export const written = (stream: Writable): Promise<unknown> => new Promise((resolve) => stream.write('', resolve));

/** Whether lines that only report progress should be dropped, because nobody reads them. */
export const isBacklogged = (stream: Writable): boolean => stream.writableLength > BACKLOG_BYTES_MAX;

export async function* standardInput(): AsyncGenerator<Buffer, undefined> {
  // Node.js opens a terminal anew, so its mode is not shared.
  if (isatty(0)) return yield* process.stdin as AsyncIterable<Buffer, undefined>;
  if (fstatSync(0).isDirectory()) return;
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (;;) {
    const { bytesRead } = await whenReady(() => promisify(read)(0, buffer, 0, READ_BYTES, null));
    if (bytesRead === 0) return;
    yield Buffer.from(buffer.subarray(0, bytesRead));
  }
}
