/** Sessions: requests that keep sending answers, and receive further messages on an unguessable subject. */
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from './types.js';

export interface Session {
  /** Receives a message sent to the session's subject. */
  receive(body: Uint8Array, message?: SessionMessage): void;
  /** The client no longer listens, as the empty message `notice` says. */
  gone(notice?: SessionMessage): void;
}

/** The open sessions, by name. */
export type Sessions = Map<string, Session>;

export interface OpenSession {
  readonly name: string;
  readonly isOpen: boolean;
  /** Starts receiving, unless the session has already ended. */
  begin(session: Session): void;
  end(): void;
}

export function openSession(
  options: Pick<RequestHandlerOptions, 'sessionName'>,
  sessions: Sessions,
  message: RequestMessage,
): OpenSession {
  const name = options.sessionName();
  let open = true;
  return {
    name,
    get isOpen() {
      return open;
    },
    begin: (session) => {
      if (!open) return;
      sessions.set(name, session);
      message.listen?.(name);
    },
    end: () => {
      if (!open) return;
      open = false;
      sessions.delete(name);
      message.unlisten?.(name);
    },
  };
}
