/** What the client needs of a NATS connection, in types that depend on no NATS package. */

/** A connection of `nats` 2, `nats.ws` or `@nats-io/*` 3: what their `connect` or `wsconnect` resolves with. */
export interface NatsConnectionLike {
  readonly info?:
    | {
        readonly max_payload: number;
        readonly version?: string | undefined;
        readonly auth_required?: boolean | undefined;
        readonly tls_verify?: boolean | undefined;
        readonly client_ip?: string | undefined;
        readonly cluster?: string | undefined;
        readonly connect_urls?: readonly string[] | undefined;
      }
    | undefined;
  /** Sends a message. */
  publish(subject: string, payload: Uint8Array, options: object): void;
  /** Subscribes to a subject. */
  subscribe(
    subject: string,
    options: object,
  ): {
    readonly closed: Promise<unknown>;
    /** Ends the subscription. */
    unsubscribe(): void;
    /** Ends the subscription once the messages in flight have arrived. */
    drain?(): Promise<unknown>;
  };
  /** Yields events such as disconnections. */
  status(): AsyncIterable<{ readonly type: string }>;
  /** Resolves when the server has received all that was sent. */
  flush(): Promise<void>;
  /** Whether the connection is closed for good. */
  isClosed(): boolean;
  /** Whether the connection is draining, and so about to close. */
  isDraining(): boolean;
}
