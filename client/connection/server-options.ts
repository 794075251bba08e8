/** The options of a connection inside a node, a gateway, a replica or a command. A program's client has none. */
import type { QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { WatchMessage, WatchRequest } from '../../common/api/watch-types.js';
import type { WatchOpening } from '../../transport/ports/client-api.js';
import type { LinkError, LinkStream } from '../../transport/ports/link.js';
import type { NodeStatus } from '../../transport/ports/own-node.js';

export interface ServerOptions {
  /** The calls come from many clients, so a call may pass another that waits for a rate limit. */
  readonly unordered?: boolean;
  /** Errors go to other programs, so they do not need the caller's stack. */
  readonly forwardsErrors?: boolean;
  /**
   * The member in this process, which gets the watchers while it serves.
   * [safety] The connection belongs to that member's cluster, and never follows a replacement.
   */
  readonly localMember?: LocalMember;
  /** That member's cluster and commit index, while it knows a leader. A write then needs no read to learn them. */
  readonly localCommit?: () => Pick<NodeStatus, 'cluster' | 'commit'> | null;
  /** A call is sent at once, without waiting for earlier responses. The caller does its own batching. */
  readonly sendsAtOnce?: boolean;
  /**
   * Reads and watchers do not wait for the highest log index that was seen, which a cluster that went back may never
   * reach. [safety] Only for a connection that makes no write and no serializable read.
   */
  readonly ignoresSeenIndex?: boolean;
  /** The connection follows any cluster of its name, and one that went back. It only observes, or judges by itself. */
  readonly followsAnyHistory?: boolean;
  /** How much longer responses and heartbeats may take now, on a slow network. */
  readonly slack_ms?: () => number;
  /** Gives the password for each login, in place of the password in the credentials. */
  readonly currentPassword?: () => string;
  /** The principal of calls that specify none, in place of the login's. `quoratectl` passes its token this way. */
  readonly principal?: Principal | undefined;
}

/** For a connection that carries the calls of an etcd API. */
export const FORWARDING: ServerOptions = { unordered: true, forwardsErrors: true };

/** A member's end of a watch stream. */
export interface WatchSession {
  /** Null at the local member. */
  readonly subject: string | null;
  readonly member: string | undefined;
  /** Returns false if the request was not sent. Only a `create` needs a principal. */
  send(request: WatchRequest, principal: Principal): boolean;
}

export interface LocalStreamHandlers {
  readonly message: (message: WatchMessage, bytes: number, session: WatchSession) => void;
  readonly rejected: (error: QuorateError) => void;
  readonly ended: (error: LinkError) => void;
}

/** The member in whose process a client runs. Watch streams to it need no NATS. */
export interface LocalMember {
  readonly name: string;
  isReady(): boolean;
  /** The term of its leader, while it has one. */
  leaderTerm(): number | undefined;
  /** No handler is called before this returns. */
  openStream(opening: WatchOpening, principal: Principal, handlers: LocalStreamHandlers): LinkStream;
}
