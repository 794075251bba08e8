/**
 * Tracks which keys and leases each sender's unanswered writes may change. A renewal, a registration or a lock request
 * can overtake queued writes, and looks up here which writes it would miss (write-line.ts).
 *
 * A *sender* is a source of requests whose writes must keep their order. A *subject* here is no NATS subject, but what
 * a write changes: a key, a lease or a range of keys.
 */
import { ANY_SENDER, type Sender } from '../../../common/api/origin.js';
import { fromName, overlaps, toName } from '../../../common/api/ranges.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import { compareBytes, EMPTY } from '../../../common/base/bytes.js';
import { TransientMap } from '../../../common/base/transient-map.js';
import { declarationOf, leaseEffectOf } from '../../../common/operations/registry.js';
import type { EarlierWrites, PendingRequest, Request } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';

/** The name of a key, the id of a lease, or a range of keys. */
type Subject = string | bigint | KeyRange;

/** A sender's writes to one subject, from the oldest up to a given write. Finished when all of them are. */
interface Writes {
  readonly finished: Promise<unknown>;
  isFinished: boolean;
}

/** One sender's unfinished writes to one subject. */
interface History {
  readonly latest: Request;
  readonly all: Writes;
  /** The writes before the latest request and its repeats (`isRepeat`). */
  readonly unlikeLatest: Writes | undefined;
  readonly upToRevocation: Writes | undefined;
}

export class UnfinishedWrites {
  readonly #byName = new TransientMap<Subject, Map<Sender, History>>();
  readonly #byRange = new Map<Subject, Map<Sender, History>>();

  constructor(private readonly ports: Pick<NodePorts, 'kv'>) {}

  /** Records a write. Returns the function to call when it has finished, or null if its order does not matter. */
  begin({ request, sender, origin }: PendingRequest): (() => void) | null {
    if (sender === undefined && !endsLease(request)) return null;
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
    for (const subject of this.#subjectsOf(request))
      this.#add(subject, sender ?? origin ?? ANY_SENDER, request, finished);
    return finish;
  }

  /** The writes that this request would miss if it read the state now. Null if there are none. */
  before({ request, sender }: PendingRequest): EarlierWrites | null {
    if (sender === undefined) return null;
    const concerning = this.#concerning(request);
    const histories = concerning.flatMap((bySender) =>
      sender === ANY_SENDER ? [...bySender.values()] : [sender, ANY_SENDER].flatMap((each) => bySender.get(each) ?? []),
    );
    const missed = histories
      .map(({ latest, all, unlikeLatest }) => (isRepeat(request, latest) ? unlikeLatest : all))
      .filter(isUnfinished);
    const revokeLease = request.op === 'kv.register' && concerning.some(hasRevocation);
    if (missed.length === 0 && !revokeLease) return null;
    return { finished: Promise.all(missed.map(({ finished }) => finished)), revokeLease };
  }

  #concerning(request: Request): Map<Sender, History>[] {
    const names = [...this.#subjectsOf(request)];
    const found = names.flatMap((name) => this.#byName.get(name) ?? []);
    const [name] = names;
    if (typeof name !== 'string' || this.#byRange.size === 0) return found;
    const key = [{ key: fromName(name), range_end: EMPTY }];
    for (const [range, bySender] of this.#byRange) if (overlaps(key, range as KeyRange)) found.push(bySender);
    return found;
  }

  #add(subject: Subject, sender: Sender, request: Request, finished: Promise<void>): void {
    const table = typeof subject === 'object' ? this.#byRange : this.#byName;
    const bySender = table.get(subject) ?? new Map<Sender, History>();
    const before = bySender.get(sender);
    const all = { finished: before?.all.finished.then(() => finished) ?? finished, isFinished: false };
    bySender.set(sender, {
      latest: request,
      all,
      unlikeLatest: before !== undefined && isRepeat(request, before.latest) ? before.unlikeLatest : before?.all,
      upToRevocation: endsLease(request) ? all : before?.upToRevocation,
    });
    table.set(subject, bySender);
    void all.finished.then(() => {
      all.isFinished = true;
      if (bySender.get(sender)?.all !== all) return;
      bySender.delete(sender);
      if (bySender.size === 0) table.delete(subject);
    });
  }

  #subjectsOf(request: Request): Iterable<Subject> {
    const { op, body } = request;
    const leases = leaseEffectOf(request);
    const { keys } = declarationOf(op);
    const subjects = new Set<Subject>(leases?.ids);
    if (leases?.action === 'ends') {
      // The first key is enough: the lease of a registration or of a lock's holder has only one key.
      const firstKeys = leases.ids.flatMap((id) => this.ports.kv.leases.keyFrom(id, '') ?? []);
      for (const key of firstKeys) subjects.add(key);
    }
    for (const range of keys.orderedAs?.(body) ?? keys.writes(body)) {
      subjects.add(range.range_end.length === 0 ? toName(range.key) : range);
    }
    return subjects;
  }
}

const endsLease = (request: Request): boolean => leaseEffectOf(request)?.action === 'ends';

const isUnfinished = (writes: Writes | undefined): writes is Writes => writes?.isFinished === false;

/** Whether any sender is revoking the lease. A put with that lease would fail, and its retry would lose its place. */
function hasRevocation(bySender: ReadonlyMap<Sender, History>): boolean {
  for (const { upToRevocation } of bySender.values()) if (isUnfinished(upToRevocation)) return true;
  return false;
}

/** Whether both requests, which concern one key, renew it in the same way. */
function isRepeat({ op, body }: Request, earlier: Request): boolean {
  if (op !== earlier.op || !('ttl_ms' in body && 'ttl_ms' in earlier.body)) return false;
  if (op === 'lock.hold') return true;
  if ((op !== 'kv.register' && op !== 'election.hold') || !('value' in earlier.body)) return false;
  return body.ttl_ms === earlier.body.ttl_ms && compareBytes(body.value, earlier.body.value) === 0;
}
