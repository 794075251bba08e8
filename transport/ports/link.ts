/**
 * The interface through which a client sends messages, called its *link*. The NATS and in-memory adapters implement it
 * and pass the same tests. To *dial* is to connect to a server. An *announced* server is one that another server has
 * reported, and the user has not configured.
 */

export interface LinkMessage {
  readonly body: Uint8Array;
  readonly headers: ReadonlyMap<string, string>;
  readonly subject: string;
  /** The reply subject. */
  readonly reply?: string | undefined;
}

/** An open-ended stream of answers to one request. */
export interface LinkStream {
  close(): void;
}

export interface StreamHandlers {
  message(message: LinkMessage): void;
  /** Called once if the stream ends without close(): it has no responders, or the connection is lost. */
  ended(error: LinkError): void;
}

/** A client's connection. */
export interface ClientLink {
  readonly max_payload: number;
  /** False while disconnected: nothing is published then. */
  readonly connected: boolean;
  /** Set while the server refuses the connection. */
  readonly trouble?: LinkError | undefined;
  /** Resolves if the connection ends for good before `close`, as when the program that owns it closes it. */
  readonly ended?: Promise<LinkError>;
  /** The server asks for neither credentials nor a certificate. */
  readonly isOpenToAll?: boolean;
  /** The server's INFO shows that it is part of a NATS cluster. */
  readonly isClustered?: boolean;
  /** Undefined unless `isClustered`. */
  readonly routes?: RoutesShown | undefined;
  /** The link has logged in without credentials or a certificate. */
  readonly isAnonymous?: boolean;
  /** A member has responded to a probe from the link's own server, and so needs no route to be reached. */
  readonly hasMemberAtServer?: boolean;
  /** The server as `host:port`, if the link has dialled it. */
  readonly server?: string | undefined;
  readonly serverVersion?: string;
  /** The link is at a server that was announced, not configured, and so may belong to another system. */
  readonly isAtAnnouncedServer?: boolean;
  /** The JetStream streams that have stored a request of this link. */
  readonly streams?: ReadonlySet<string>;
  /** One answer; rejects with NoResponders, Timeout or Disconnected (LinkError). */
  request(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    timeout_ms: number,
  ): Promise<LinkMessage>;
  /**
   * Collects answers to one request until `onAnswer` returns `done` or the timeout passes; rejects like `request`.
   * `onPart` is called for each piece of an incomplete answer.
   */
  requestMany(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    timeout_ms: number,
    onAnswer: (message: LinkMessage) => 'more' | 'done',
    onPart?: () => void,
  ): Promise<void>;
  /** Delivers all answers to one request until it is closed. No handler is called before this returns. */
  stream(subject: string, body: Uint8Array, headers: ReadonlyMap<string, string>, handlers: StreamHandlers): LinkStream;
  /** Sends a message that expects no answer. False: it was not sent. */
  publish(subject: string, body: Uint8Array, headers?: ReadonlyMap<string, string>): boolean;
  /** An expected answer is missing: checks the server, and dials another if it is silent for 500 ms. */
  suspect?(): void;
  /** Leases depend on this link, so it repeats its login more often when it reconnects. */
  markUrgent?(): void;
  /**
   * Reports that nothing serves `subject`. If that lasts, the link moves to a server that reaches the cluster.
   * `cluster_id` is as in the header; if it is empty, any cluster will do. `isSilent` is given if the sign was
   * silence instead of "no responders", and tells whether it lasts. The link then only renews its subscription.
   */
  unserved?(subject: string, cluster_id: string, isSilent?: () => boolean): void;
  /** Logs in at another server at once, and moves there if `subject` is served there but stays silent here. */
  testRoutes?(subject: string, cluster_id: string): void;
  /** Reports a foreign cluster at an announced server. If that lasts, the link moves to a given or correct server. */
  misled?(cluster_id: string): void;
  /** Opens a link to another known server, whose address it adds to `visited`. Rejects if none is left. */
  visit?(visited: Set<string>): Promise<ClientLink>;
  /** Resolves when the server has answered a ping. Rejects if the link is down, or may not receive answers. */
  check?(): Promise<void>;
  close(): Promise<void>;
}

export class LinkError extends Error {
  override readonly name = 'LinkError';
  constructor(
    /** `refused`: the server rejected the connection. `denied`: the login lacks permission for this action. */
    readonly reason: 'noResponders' | 'timeout' | 'disconnected' | 'tooLarge' | 'closed' | 'refused' | 'denied',
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** NATS denies a subject that it recently allowed. A client treats that as an outage. */
export class WithdrawnError extends LinkError {
  constructor(message: string, options?: ErrorOptions) {
    super('denied', message, options);
  }
}

/** Whether a server of a NATS cluster has routes to other servers, as far as its greeting shows. */
export type RoutesShown = 'some' | 'none' | 'unknown';
