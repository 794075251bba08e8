/** Starts TLS on an open socket to a NATS server, and checks the server's certificate. */
import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect, type PeerCertificate, type SecureContextOptions } from 'node:tls';
import { ErrorCode, NatsError } from 'nats';
import { chainShownTo, expiredText, expiriesOf, type Expiry } from './certificates.js';

export interface TlsTarget {
  /** The server's certificate must be for one of these names or addresses. */
  readonly identities: readonly [string, ...string[]];
  /** If given, TLS is demanded. Otherwise it is used where the server requires it. */
  readonly tls: SecureContextOptions | undefined;
  /** Gets the expiries in the server's chain of certificates, if that is valid or has only expired. */
  readonly shown?: (expiries: readonly Expiry[]) => void;
}

/** The TCP socket under each TLS socket. */
const plainSockets = new WeakMap<Socket, Socket>();

export async function startTls(plain: Socket, { identities, tls, shown }: TlsTarget): Promise<Socket> {
  const [name] = identities;
  const checkIdentity = (_host: string, certificate: PeerCertificate): Error | undefined => {
    const errors = identities.map((identity) => checkServerIdentity(identity, certificate));
    return errors.includes(undefined) ? undefined : errors[0];
  };
  const socket = connect({
    ...tls,
    ...(isIP(name) === 0 && { servername: name }),
    socket: plain,
    rejectUnauthorized: true,
    // A given intermediate authority is trusted without its root. If no authority is given, this option would make
    // Node.js ignore NODE_EXTRA_CA_CERTS.
    allowPartialTrustChain: tls?.ca !== undefined,
    checkServerIdentity: checkIdentity,
  }).on('error', () => undefined);
  plainSockets.set(socket, plain);
  let expiries: readonly Expiry[] = [];
  // Node.js closes a socket whose certificate it rejects before it reports that.
  socket.prependOnceListener('secure', () => (expiries = expiriesOf(chainShownTo(socket))));
  await secured(socket).catch((error: NodeJS.ErrnoException) => {
    const [expiry] = expiries;
    if (error.code !== 'CERT_HAS_EXPIRED' || expiry === undefined) throw error;
    shown?.(expiries);
    throw Object.assign(error, { message: `${error.message}: ${expiredText(expiry)}` });
  });
  if (expiries.length > 0) shown?.(expiries);
  return socket;
}

/** If the server has hung up just before the handshake, the socket closes without an error. */
const secured = (socket: Socket): Promise<void> =>
  new Promise((resolve, reject) => {
    socket.once('secureConnect', resolve).once('error', reject);
    socket.once('close', () => reject(NatsError.errorForCode(ErrorCode.ConnectionRefused)));
  });

/** Returns a test of whether the socket has received nothing since this call, not even part of a TLS record. */
export function silenceOf(socket: Socket): () => boolean {
  const plain = plainSockets.get(socket) ?? socket;
  const { bytesRead } = plain;
  return () => plain.bytesRead === bytesRead;
}
