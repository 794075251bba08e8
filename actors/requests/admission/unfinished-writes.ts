/** The keys and leases that each sender's unanswered writes may change, for the requests that would pass them. */
import { ANY_SENDER, type Sender } from '../../../common/api/origin.js';
import { toName } from '../../../common/api/ranges.js';
import type { DeleteRequest } from '../../../common/api/store-types.js';
import { forEachOperation } from '../../../common/api/transactions.js';
import { TransientMap } from '../../../common/base/transient-map.js';
import { placeOf } from '../../../common/operations/lock-queue.js';
import type { PendingRequest, Request } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';

/** The name of a key, or the id of a lease. */
type Subject = string | bigint;

/** Stands for the keys of a range. No key has this name. */
const ANY_KEY = '';

export class UnfinishedWrites {
  /** Each promise resolves when that sender's writes to that subject, up to its latest, have finished. */
  readonly #bySubject = new TransientMap<Subject, Map<Sender, Promise<unknown>>>();

  constructor(private readonly ports: Pick<NodePorts, 'kv'>) {}

  /** Call the result when the write has finished. Null if its order does not matter. */
  begin({ request, sender }: PendingRequest): (() => void) | null {
    if (sender === undefined) return null;
    let finish = (): void => undefined;
    const finished = new Promise<void>((resolve) => (finish = resolve));
    for (const subject of this.#subjectsOf(request)) this.#add(subject, sender, finished);
    return finish;
  }

  /** Resolves when the earlier writes that this request must see have finished. Null if there are none. */
  before({ request, sender }: PendingRequest): Promise<unknown> | null {
    if (sender === undefined || this.#bySubject.size === 0) return null;
    const subjects = request.op === 'lease.keepalive' ? request.body.ids : [...this.#subjectsOf(request), ANY_KEY];
    const earlier = subjects.flatMap((subject) => {
      const bySender = this.#bySubject.get(subject);
      if (bySender === undefined) return [];
      if (sender === ANY_SENDER) return [...bySender.values()];
      return [sender, ANY_SENDER].flatMap((each) => bySender.get(each) ?? []);
    });
    return earlier.length === 0 ? null : Promise.all(earlier);
  }

  #add(subject: Subject, sender: Sender, finished: Promise<void>): void {
    const bySender = this.#bySubject.get(subject) ?? new Map<Sender, Promise<unknown>>();
    const all = bySender.get(sender)?.then(() => finished) ?? finished;
    bySender.set(sender, all);
    this.#bySubject.set(subject, bySender);
    void all.then(() => {
      if (bySender.get(sender) !== all) return;
      bySender.delete(sender);
      if (bySender.size === 0) this.#bySubject.delete(subject);
    });
  }

  #subjectsOf({ op, body }: Request): Iterable<Subject> {
    switch (op) {
      case 'kv.put':
      case 'kv.register':
      case 'lock.unlock':
        return [toName(body.key)];
      case 'kv.delete':
        return [deletedBy(body)];
      case 'kv.txn': {
        const keys = new Set<Subject>();
        forEachOperation(body, (each) => {
          if ('put' in each) keys.add(toName(each.put.key));
          if ('delete' in each) keys.add(deletedBy(each.delete));
        });
        return keys;
      }
      case 'lock.hold':
      case 'lock.leave':
      case 'election.hold':
      case 'election.leave':
        return [toName(placeOf(body).key)];
      case 'election.proclaim':
      case 'election.resign':
        return [toName(body.leader.key)];
      case 'lease.grant':
        return [body.id];
      case 'lease.revoke': {
        // A registration and a lock's holder have a lease with just their key.
        const key = this.ports.kv.leases.keyFrom(body.id, '');
        return key === undefined ? [body.id] : [body.id, key];
      }
      default:
        return [];
    }
  }
}

const deletedBy = ({ key, range_end }: DeleteRequest): Subject => (range_end.length > 0 ? ANY_KEY : toName(key));
