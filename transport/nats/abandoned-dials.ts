/**
 * Closes the socket of a dial that timed out, which nats.js 2 leaves open. When a frozen server later ends that socket,
 * nats.js dials again beside its working connection, and feeds the bytes of both to one parser.
 */
import type { ConnectionOptions } from 'nats';
import { NodeTransport } from 'nats/lib/src/node_transport.js';

/** Marks our connections. The program's other connections share the class, and are left as they are. */
const MARK = 'closesAbandonedDials';
let isInstalled = false;

export function closingAbandonedDials(options: ConnectionOptions): ConnectionOptions {
  if (!isInstalled) install();
  isInstalled = true;
  return Object.assign({ [MARK]: true }, options);
}

function install(): void {
  const prototype: { close: (this: NodeTransport, error?: Error) => Promise<void> } = NodeTransport.prototype;
  const { close } = prototype;
  prototype.close = function (error) {
    if (!this.connected && MARK in Object(this.options)) {
      // [safety] A transport that is done reports no disconnection.
      this.done = true;
      this.socket?.destroy();
      // A socket that is still connecting is destroyed when this next step fails.
      this.peekInfo = () => Promise.reject(new Error('the dial was abandoned'));
    }
    return close.call(this, error);
  };
}
