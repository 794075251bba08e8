/**
 * Keeps the clients of `quorate up` apart, although they need no credentials. Its NATS servers admit only users with a
 * password. Clients reach them through a port of this process, which logs them in as guests and checks what they send.
 */
import { randomBytes } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { type ListenAddress, listenAt } from '../../server/listening/listen.js';
import { clientFilter } from '../../server/own-nats/client-filter.js';
import { passOn } from '../../server/own-nats/client-port.js';
import { writeTransient } from '../../server/own-nats/files.js';
import { GUEST, Guests } from '../../server/own-nats/guests.js';
import { DENIED_QUEUE, listed } from '../../server/own-nats/server-config.js';

export class Guard {
  /** The login of the nodes, and of the routes between the servers. */
  readonly login = { user: 'node', password: randomBytes(32).toString('hex') };
  readonly #guests: Guests;

  constructor(private readonly cluster: string) {
    this.#guests = new Guests(cluster, [this.login.user]);
  }

  /** The users in a server's configuration. [safety] `$SYS` would list the subscriptions of all clients. */
  get users(): string {
    const { cluster, login } = this;
    const ofNodes = [`_quorate.${cluster}.>`, `${cluster}.>`, '$SRV.>', '_INBOX.>'];
    const notOfGuests = ['_quorate.>', `${cluster}.events.>`, `${cluster}.beat`, '$SYS.>'];
    return `authorization {
  users: [
    { user: "${login.user}", password: "${login.password}", permissions: { publish: ${listed(ofNodes)} } }
    {
      user: "${GUEST}", password: "${this.#guests.password}"
      permissions: { publish: { deny: ${listed(notOfGuests)} }, subscribe: { deny: ["> ${DENIED_QUEUE}"] } }
    }
  ]
}`;
  }

  /** Writes the login as a `--config-file`, and returns its path. */
  writeLogin(directory: string): string {
    const file = join(directory, 'login.yaml');
    writeTransient(file, `nats-user: ${this.login.user}\nnats-password: ${this.login.password}\n`);
    return file;
  }

  /** Takes the clients of the server that listens at `direct`. Throws ConfigError. */
  async open(clients: ListenAddress, direct: ListenAddress): Promise<Server> {
    const port = createServer({ noDelay: true }, (client) => passOn(client, direct, clientFilter([], this.#guests)));
    await listenAt(port, clients, `--nats-port: port ${clients.port}`);
    return port;
  }
}
