/** Detects whether a connection carries HTTP/2 or HTTP/1.1: by ALPN, or else from its first bytes. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/** The time that etcd allows for a request's headers. */
export const FIRST_BYTES_MS = 300_000;
/** HTTP/2 begins with this. */
const PREFACE = Buffer.from('PRI * HTTP/2.0');

export class ProtocolDetector {
  readonly #waiting = new Set<Socket>();

  /** `servers` take over a connection, by protocol. */
  constructor(private readonly servers: Readonly<Record<'http1' | 'http2', (socket: Socket) => void>>) {}

  accept(socket: Socket): void {
    const { http1, http2 } = this.servers;
    if (socket instanceof TLSSocket && socket.alpnProtocol === 'h2') return http2(socket);
    this.#waiting.add(socket);
    socket.once('close', () => this.#waiting.delete(socket));
    // A client that disconnects before its first request is not worth reporting.
    socket.on('error', () => socket.destroy());
    readFirstBytes(socket, (bytes) => {
      this.#waiting.delete(socket);
      socket.unshift(bytes);
      if (bytes.subarray(0, PREFACE.length).equals(PREFACE)) http2(socket);
      else http1(socket);
    });
  }

  /** Closes the connections whose protocol is not known yet. */
  close(): void {
    for (const socket of this.#waiting) socket.destroy();
  }
}

/** Reads just enough to identify the protocol. */
function readFirstBytes(socket: Socket, done: (bytes: Buffer) => void): void {
  let bytes = Buffer.alloc(0);
  const onTimeout = (): void => void socket.destroy();
  const onReadable = (): void => {
    const read = socket.read() as Buffer | null;
    if (read === null) return;
    bytes = Buffer.concat([bytes, read]);
    if (bytes.length < PREFACE.length && PREFACE.subarray(0, bytes.length).equals(bytes)) return;
    socket.off('readable', onReadable).setTimeout(0).off('timeout', onTimeout);
    done(bytes);
  };
  socket.setTimeout(FIRST_BYTES_MS, onTimeout).on('readable', onReadable);
}
