/**
 * The greetings between nodes with embedded NATS servers. They carry peer URLs, and the peer key if the members
 * generate it. A greeting that arrives also proves that the route to its sender is up.
 */
import { fromText, toText } from '../../common/base/bytes.js';
import { isMemberName } from '../../common/api/members.js';
import { limits } from '../../common/limits.js';
import { Connection } from '../../transport/nats/connection/connection.js';
import type { ConnectionOptions } from '../../transport/nats/credentials/credentials.js';
import { greetingsSubject } from '../../transport/subjects.js';
import { realClock } from '../system/clock.js';

export interface Greeting {
  readonly name: string;
  readonly urls: readonly string[];
  /** The sender has no peer key yet. */
  readonly wants_key: boolean;
  /** Identifies the key that the sender has generated or received. */
  readonly key_id: string | null;
  /** The ids of the nodes without a key that have dialled it. Absent if its routes take no password. */
  readonly callers?: readonly string[];
  /** The sender asks the others to greet at once. */
  readonly wants_reply: boolean;
  /** The peer key, and the name of the node that it is meant for. */
  readonly key?: { readonly to: string; readonly secret: string };
}

export interface Greetings {
  send(greeting: Greeting): void;
  /** Resolves with whether the server has answered a ping. A frozen server leaves it pending. */
  ping(): Promise<boolean>;
  close(): Promise<void>;
}

/** Rejects if the server does not accept the connection. Later it reconnects by itself. */
export async function openGreetings(
  access: ConnectionOptions,
  cluster_name: string,
  receive: (greeting: Greeting) => void,
): Promise<Greetings> {
  const subject = greetingsSubject(cluster_name);
  const connection = new Connection(
    { options: access, name: `${cluster_name} greetings`, id: 'nats.greetings', clock: realClock },
    {
      attach: ({ nats }) =>
        void nats.subscribe(subject, {
          callback: (error, message) => {
            const greeting = error === null ? greetingIn(message.data) : undefined;
            if (greeting !== undefined) receive(greeting);
          },
        }),
    },
  );
  await connection.open();
  return {
    send: (greeting) => {
      const { nats } = connection;
      if (nats?.isClosed() === false) nats.publish(subject, fromText(JSON.stringify(greeting)));
    },
    ping: async () =>
      (await connection.nats?.flush().then(
        () => true,
        () => false,
      )) ?? false,
    close: () => connection.close(),
  };
}

function greetingIn(bytes: Uint8Array): Greeting | undefined {
  try {
    const greeting = JSON.parse(toText(bytes) ?? '') as Greeting;
    const { name, urls, key, callers = [] } = greeting;
    const hasUrls = urls.length <= limits.client_urls_max && urls.every((url) => typeof url === 'string');
    const isKey = key === undefined || /^[\da-f]{64}$/.test(key.secret);
    return typeof name === 'string' && isMemberName(name) && hasUrls && isKey && Array.isArray(callers)
      ? greeting
      : undefined;
  } catch {
    return undefined;
  }
}
