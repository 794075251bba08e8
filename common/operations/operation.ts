/** The declaration of an operation: what each layer needs to know about it. See README.md in this folder. */
import type { ErrorName } from '../api/errors.js';
import { message, type RequestCodec, type ResponseCodec, type Shape, type TypeOf } from '../fields/message.js';
import type { Random } from '../base/clock.js';
import type { Rule } from '../auth/rights.js';
import { defaultPut, defaultRange } from '../api/default-requests.js';
import { estimatedBytes } from '../api/sizes.js';
import type { KeyValue, TxnOperation } from '../api/store-types.js';
import type { KeyRange } from '../api/watch-types.js';
import { EMPTY } from '../base/bytes.js';

/** How a node serves a request. */
export type Route =
  /** The leader appends it to the log, and answers when it is applied. */
  | 'propose'
  /** A read handler answers from this member's state, even without a leader. */
  | 'local'
  /** A read handler answers, at any voter, once the state has reached a read index. */
  | 'readIndex'
  /** Like `readIndex`, but only at the leader. */
  | 'leaderRead'
  /** The serving leader passes it to a leader handler, which answers when it is done. */
  | 'delegate'
  /** Like `delegate`, but also at a leader that does not serve yet. A node's etcd API does not forward it. */
  | 'transfer';

export interface ValidationSettings {
  readonly txn_ops_max: number;
}

/** The leader's flags and randomness. They go into a command before it is logged, so every member applies it alike. */
export interface LeaderChoices {
  readonly min_lease_ttl_ms: number;
  readonly random: Random;
}

/** A unary method of etcd's API that only renames the operation's fields. It is served over gRPC and as JSON. */
export interface GrpcMethod {
  readonly service: 'KV' | 'Lease' | 'Cluster' | 'Maintenance' | 'Auth';
  readonly method: string;
  /** From etcd's name of a field to ours, where they differ by more than case and underscores. */
  readonly names?: Readonly<Record<string, string>>;
  /** Where etcd answers with less than a full header. */
  readonly header?: 'withoutRevision' | 'none';
}

/** The keys that a request touches. */
export interface Keys<Body> {
  reads(body: Body): readonly KeyRange[];
  /** All keys that the request may change. A replica responds only once its copy of them is current. */
  writes(body: Body): readonly KeyRange[];
  /** The operation that rate limits charge for, or null if the request is free. An empty key charges only the user. */
  chargedAs(body: Body): TxnOperation | null;
  /** The keys whose renewals must wait for this request, if they are fewer than `writes`. */
  orderedAs?(body: Body): readonly KeyRange[];
  /** The keys that the log and `top` show. The default is the first write, or else the first read. */
  shownAs?(body: Body): KeyRange | undefined;
}

export type PairLists = readonly (readonly KeyValue[])[];

/** The size of a request and of its result. Bytes are those of keys and values, without their framing. */
export interface Size<Body, Result> {
  requestBytes(body: Body): number;
  resultBytes(result: Result): number;
  /** The pairs, events or other items. A result with many is encoded in slices. */
  rows(result: Result): number;
  /** Rows count only in the log, not against limits. No limit may get stricter in an upgrade. */
  readonly hasFreeRows?: true;
  /** The pairs in the result. A prefix's rate limit is charged for the pairs below that prefix. */
  pairs(result: Result): PairLists;
}

/** What a request does to the leases that it names. To attach a key to a lease is none of these. */
interface Leases<Body> {
  readonly action: 'grants' | 'renews' | 'ends';
  ids(body: Body): readonly bigint[];
}

export type LeaseEffect = { readonly action: Leases<unknown>['action']; readonly ids: readonly bigint[] };

interface Behaviour<Body, Result, Command> {
  readonly keys: Keys<Body>;
  readonly size: Size<Body, Result>;
  /** Null if the request itself grants, renews and ends no lease. */
  readonly leases?: Leases<Body> | null;
  /** It waits for another client until its timeout, and not just for a `wait_ms` of its own. */
  readonly blocks?: boolean;
  /** It takes long on purpose, so it is never logged as slow. */
  readonly slow?: true;
  /** Any member answers it at once, so a late answer means trouble. `usually`: unless the result is large. */
  readonly cheap?: 'always' | 'usually';
  /** A variant has no subject of its own. A request to `name` selects the variant by having a `selectedBy` field. */
  readonly variantOf?: { readonly name: string; readonly selectedBy: readonly string[] };
  /** Which members subscribe to `<cluster>.<name>`: the leader, all that know a leader, or none (`named`). */
  readonly servedBy: 'leader' | 'member' | 'named';
  /**
   * A `write` carries a request id, and may have been applied when its answer is lost. An `idempotent` operation
   * changes something, but is safe to repeat. Only a `read` is allowed in `batch.read`.
   */
  readonly effect: 'read' | 'idempotent' | 'write';
  /** The required permission. `command`: the command's own rule is checked when the command is applied. */
  readonly needs: Rule<Body> | 'command';
  /** The client sends it in a batch, in order with its other calls, and not on the operation's own subject. */
  readonly batched?: true;
  /**
   * The operation keeps a lease or the cluster alive, or diagnoses problems, so it goes first in the request queue.
   * `prepares`: it may write a key afterwards, so it reserves a position among its sender's writes.
   */
  readonly urgent?: true | 'prepares';
  /** How long the client awaits an answer before it sends the request again, if the usual time is too short. */
  readonly attempt_ms?: number;
  /** The error in a request that can be seen without any state. */
  validate?(body: Body, settings: ValidationSettings): ErrorName | null;
  /** The command that is logged for a request on the route `propose`. */
  toCommand?(body: Body, leader: LeaderChoices): Command;
  /** The bytes that the request counts against the storage quota (B-75). */
  quotaCost?(body: Body): number;
  /** The `type` label of its request metrics, if etcd has one. The default is the operation's name. */
  readonly metric?: string;
  readonly grpc?: GrpcMethod;
}

/** [safety] These entries have no safe default: `leases` of all but a read, and `blocks` on the route `delegate`. */
type StatesLeases = { readonly effect: 'read' } | { readonly leases: object | null };
type StatesBlocking<R extends Route> = [R] extends ['delegate'] ? { readonly blocks: boolean } : unknown;

export interface Declaration<
  Name extends string = string,
  Body = unknown,
  Result = unknown,
  R extends Route = Route,
  Command = unknown,
> extends Behaviour<Body, Result, Command> {
  readonly name: Name;
  readonly request: RequestCodec<Body>;
  readonly response: ResponseCodec<Result>;
  route(body: Body): R;
}

type Fields<S> = S extends Shape ? (keyof S extends never ? Record<string, never> : TypeOf<S>) : never;
type RequestType<Given> = Given extends RequestCodec<infer T> ? T : Fields<Given>;
type ResponseType<Given> = Given extends ResponseCodec<infer T> ? T : Fields<Given>;

/** What most writes declare: the leader logs a command for the request, and the command's rule is checked. */
export const loggedWrite = {
  servedBy: 'leader',
  route: 'propose',
  effect: 'write',
  needs: 'command',
  batched: true,
} as const;

/** What most reads declare. */
export const linearizableRead = { servedBy: 'leader', route: 'readIndex', effect: 'read', batched: true } as const;

export const noKeys: Keys<unknown> = { reads: () => [], writes: () => [], chargedAs: () => null };

/** Neither the request nor its result grows with the stored data. */
export const small: Size<unknown, unknown> = {
  requestBytes: () => 0,
  resultBytes: () => 0,
  rows: () => 0,
  pairs: () => [],
};

/** What an operation on the cluster as a whole declares. */
export const administrative = { keys: noKeys, size: small, leases: null } as const;

/** The size of a result that is a list of pairs. */
export const listOfPairs = <Result>(list: (result: Result) => readonly KeyValue[]): Size<unknown, Result> => ({
  ...small,
  resultBytes: (result) => estimatedBytes(list(result)),
  rows: (result) => list(result).length,
  pairs: (result) => [list(result)],
});

export const listOfEvents = listOfPairs(({ events }: { readonly events: readonly { readonly kv: KeyValue }[] }) =>
  events.map(({ kv }) => kv),
);

/** For `chargedAs`. */
export const asRead = ({ key, range_end }: KeyRange): TxnOperation => ({ range: { ...defaultRange(key), range_end } });
export const asWrite = (key: Uint8Array, value: Uint8Array = EMPTY): TxnOperation => ({
  put: { ...defaultPut(key), value },
});

export const watchedKeys: Keys<{ readonly ranges: readonly KeyRange[] }> = {
  ...noKeys,
  reads: ({ ranges }) => ranges,
  chargedAs: ({ ranges }) => ({ txn: { compare: [], success: ranges.map(asRead), failure: [] } }),
};

/** `put` of `kv.put`: the beginning of error texts about a request. */
export const shortName = (name: string): string => name.slice(name.indexOf('.') + 1);

const isShape = (given: object): given is Shape => !('readRequest' in given || 'readResponse' in given);

/** `request` and `response` are each either named fields or a codec. */
export function operation<
  Name extends `${string}.${string}`,
  Request extends Shape | RequestCodec<unknown>,
  Response extends Shape | ResponseCodec<unknown>,
  R extends Route,
  const Command = never,
>(
  name: Name,
  declared: Behaviour<RequestType<Request>, ResponseType<Response>, Command> & {
    readonly request: Request;
    readonly response: Response;
    readonly route: R | ((body: RequestType<Request>) => R);
  } & StatesLeases &
    StatesBlocking<NoInfer<R>>,
): Declaration<Name, RequestType<Request>, ResponseType<Response>, R, Command> {
  const { request, response, route } = declared;
  return {
    ...declared,
    name,
    request: (isShape(request) ? message(shortName(name), request) : request) as RequestCodec<RequestType<Request>>,
    response: (isShape(response) ? message(name, response) : response) as ResponseCodec<ResponseType<Response>>,
    route: typeof route === 'function' ? route : () => route,
  };
}
