/** The leases and the lock of `recipes.ts` at the etcd API. Each call draws its member or replica anew. */
import { randomInt } from 'node:crypto';
import { fromText } from '../../../../common/base/bytes.js';
import type { Message } from '../../../../transport/etcd-api/schema.js';
import { COUNTER, LOCK, type Written } from '../../support/fencing-judge.js';
import type { Round } from '../round.js';
import { endpointsOf, GrpcClient, kvOfGrpc, type RangeResponse, type TxnResponse } from './grpc.js';

/** Nothing renews the lease of the lock, so it must outlast the wait for all other contenders. */
const LOCK_TTL_MS = 10_000;
/** The target `CREATE` of a comparison. */
const CREATE_REVISION = 1;

/** The calls of one lease, through either API. `renew` gives 0 if the lease has expired. */
export interface HeldLease {
  readonly id: bigint | number;
  readonly ttl_ms: number;
  attach(key: string): Promise<unknown>;
  renew(): Promise<number>;
  revoke(): Promise<unknown>;
}

export class GrpcRecipes {
  readonly #client = new GrpcClient(LOCK_TTL_MS);

  constructor(private readonly round: Round) {}

  async grant(ttl_ms: number): Promise<HeldLease> {
    // An id that the cluster draws would not fit into a number.
    const id = randomInt(1, 2 ** 47);
    const ttlOf = async (method: string, request: Message): Promise<number> =>
      1_000 * (await this.#call<{ TTL: number }>('Lease', method, request)).TTL;
    return {
      id,
      ttl_ms: await ttlOf('LeaseGrant', { ID: id, TTL: ttl_ms / 1_000 }),
      attach: (key) => this.#call('KV', 'Put', { key: fromText(key), lease: id }),
      renew: () => ttlOf('LeaseKeepAlive', { ID: id }),
      revoke: () => this.#call('Lease', 'LeaseRevoke', { ID: id }),
    };
  }

  async holdLock(): Promise<void> {
    const name = fromText(this.round.record.locks.prefix + LOCK);
    const lease = await this.grant(LOCK_TTL_MS);
    try {
      const { key } = await this.#call<{ key: Uint8Array }>('Lock', 'Lock', { name, lease: lease.id });
      await this.#raiseCounter(key);
      await this.#call('Lock', 'Unlock', { key });
    } finally {
      await lease.revoke();
    }
  }

  close(): void {
    this.#client.close();
  }

  async #raiseCounter(lockKey: Uint8Array): Promise<void> {
    const { prefix, writes } = this.round.record.locks;
    const counter = fromText(prefix + COUNTER);
    const [own, last] = await Promise.all([this.#get(lockKey), this.#get(counter)]);
    if (own === undefined) return;
    const count = last === undefined ? 0 : (JSON.parse(last.value) as Written).count;
    const written: Written = { who: 'gRPC', token: own.create, count: count + 1 };
    const { succeeded, header } = await this.#call<TxnResponse>('KV', 'Txn', {
      compare: [{ key: lockKey, target: CREATE_REVISION, create_revision: own.create }],
      success: [{ request_put: { key: counter, value: fromText(JSON.stringify(written)) } }],
    });
    if (succeeded) writes.push({ ...written, key: own.key.slice(prefix.length), revision: header.revision });
  }

  async #get(key: Uint8Array) {
    const { kvs } = await this.#call<RangeResponse>('KV', 'Range', { key });
    return kvs.map(kvOfGrpc).at(0);
  }

  #call<Response>(service: string, method: string, request: Message): Promise<Response> {
    const { chance, deployment } = this.round;
    return this.#client.call(chance.pick(endpointsOf(deployment)), service, method, request);
  }
}
