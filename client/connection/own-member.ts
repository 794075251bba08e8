/** The member in whose process a client runs. Watch streams to it need no NATS. */
import type { QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { WatchMessage, WatchRequest } from '../../common/api/watch-types.js';
import type { WatchOpening } from '../../transport/ports/client-api.js';
import type { LinkError, LinkStream } from '../../transport/ports/link.js';

/** A member's end of a watch stream. */
export interface WatchSession {
  /** Null at the own member. */
  readonly subject: string | null;
  readonly member: string | undefined;
  /** False: it was not sent. Only a `create` needs a principal. */
  send(request: WatchRequest, principal: Principal): boolean;
}

export interface OwnStreamHandlers {
  readonly message: (message: WatchMessage, bytes: number, session: WatchSession) => void;
  readonly refused: (error: QuorateError) => void;
  readonly ended: (error: LinkError) => void;
}

export interface OwnMember {
  readonly name: string;
  isReady(): boolean;
  /** No handler is called before this returns. */
  openStream(opening: WatchOpening, principal: Principal, handlers: OwnStreamHandlers): LinkStream;
}
