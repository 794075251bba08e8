/**
 * The leader's limit on the number of leases. It applies only if `--limits-file` limits `bytes`: leases then do not
 * count against the quota (shared/limits/quota.ts), and nothing else would keep them in proportion to it.
 *
 * Up to half of the limit, any client gets a lease. Beyond that, each *holder* (a user or a connection) gets only a
 * fixed share, so that a program that leaks leases cannot take them all.
 */
import { detailedError, type QuorateError } from '../../../common/api/errors.js';
import { rulesOf } from '../../../common/api/limit-rules.js';
import { readOrigin } from '../../../common/api/origin.js';
import { forEachOperation } from '../../../common/api/transactions.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import { printable } from '../../../common/text/escaping.js';
import { clientOf } from '../../../common/traffic/top.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';
import type { Verdict } from './size-limits.js';
import { toName } from '../../../common/api/ranges.js';
import { EMPTY } from '../../../common/base/bytes.js';

/** A cluster's limit on leases is its quota divided by this. */
const QUOTA_BYTES_PER_LEASE = 256;
/** Even with a small quota, half of the leases are more than the writes that can be in flight. */
const LEASES_MAX_AT_LEAST = 20_000;
/** The second half of the limit is divided into this many shares. A user or a connection may hold one share. */
const SHARES = 64;
/** After a search that has found no ended leases, the next search waits this long. */
const SEARCH_PAUSE_MS = 1_000;

/** A user, or without authentication a connection. */
interface Holder {
  /** The holder's leases that were granted while the cluster was over half of the limit. Some may have ended. */
  readonly ids: Set<bigint>;
  /** Its new leases whose writes have no outcome yet. */
  in_flight: number;
  /** When `ids` may next be searched for leases that have ended. */
  next_search_ms: number;
}

interface Rejection {
  readonly reason: string;
  readonly at_ms: number;
}

type Ports = Pick<NodePorts, 'kv' | 'limits' | 'clock'>;

export class LeaseLimit {
  #lastRejection: Rejection | null = null;
  readonly #holders = new Map<string, Holder>();

  get lastRejection(): Rejection | null {
    return this.#lastRejection;
  }

  /** Null if the limit does not concern the command. */
  check(ports: Ports, quota_bytes: number, pending: PendingRequest, operation: CommandBody): Verdict | null {
    if (quota_bytes <= 0 || !rulesOf(ports).limitsBytes || pending.principal.type === 'member') return null;
    const leases_max = Math.max(LEASES_MAX_AT_LEAST, Math.floor(quota_bytes / QUOTA_BYTES_PER_LEASE));
    const { size } = ports.kv.leases;
    const isHalfFull = size >= leases_max / 2;
    // Holders are tracked only beyond half of the limit. Nothing reports that a holder has gone, so the map is cleared
    // when it is not needed or grows too large.
    const holders_max = isHalfFull ? leases_max : 0;
    if (this.#holders.size > holders_max) this.#holders.clear();
    const ids = isHalfFull ? newLeasesOf(operation) : [];
    if (ids.length === 0) return null;
    const fullness = `the cluster has ${size} of the ${leases_max} leases that its quota allows`;
    if (size >= leases_max) return this.#reject(ports, fullness);

    const name = holderName(pending);
    // The names of clients need not differ, but their ids do.
    const key = pending.principal.type === 'user' ? name : name + toName(pending.id?.client ?? EMPTY);
    const holder = this.#holders.getOrInsertComputed(key, () => ({ ids: new Set(), in_flight: 0, next_search_ms: 0 }));
    const share = Math.floor(leases_max / 2 / SHARES);
    const fits = (): boolean => holder.ids.size + holder.in_flight + ids.length <= share;
    if (!fits()) forgetEnded(ports, holder);
    if (!fits()) return this.#reject(ports, `${fullness}, and ${name} has used up its share`);
    holder.in_flight += ids.length;
    const release = (): void => {
      holder.in_flight -= ids.length;
      for (const id of ids) holder.ids.add(id);
    };
    return { error: null, release };
  }

  #reject({ clock }: Ports, reason: string): { readonly error: QuorateError } {
    this.#lastRejection = { reason, at_ms: clock.now_ms() };
    return { error: detailedError('NoSpace', `${reason}; revoke leases, or let them expire`) };
  }
}

function forgetEnded({ kv, clock }: Ports, holder: Holder): void {
  if (clock.now_ms() < holder.next_search_ms) return;
  const before = holder.ids.size;
  for (const id of holder.ids) {
    if (kv.leases.get(id) === undefined) holder.ids.delete(id);
  }
  if (holder.ids.size === before) holder.next_search_ms = clock.now_ms() + SEARCH_PAUSE_MS;
}

function newLeasesOf(operation: CommandBody): readonly bigint[] {
  if (operation.type === 'lease.grant') return [operation.id];
  if (operation.type !== 'put' && operation.type !== 'txn') return [];
  const ids: bigint[] = [];
  forEachOperation({ compare: [], success: [operation], failure: [] }, (each) => {
    if ('put' in each && each.put.ttl_ms > 0) ids.push(each.put.lease);
  });
  return ids;
}

const holderName = ({ principal, origin = '' }: PendingRequest): string =>
  printable(principal.type === 'user' ? `user "${principal.name}"` : `client "${clientOf(readOrigin(origin))}"`);
