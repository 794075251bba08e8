/** The control requests for one lease, named by its id or by a key or lock that it holds. */
import type { TimeToLiveResponse } from '../../client/lease-types.js';
import type { CallOptions, Client } from '../../client/types.js';
import { limits } from '../../common/limits.js';
import type { Kind } from '../../server/config/flag-types.js';
import { change, type Command } from './command.js';
import { quoted, Refusal } from './refusal.js';
import { DEFAULT_ENDPOINT, type ServedCluster } from './served-cluster.js';

const lease: Kind<bigint> = {
  takes: "a lease's id in decimal, or in hex after 0x",
  read: (text) => {
    const id = /^(-?\d{1,20}|0x[\da-f]{1,16})$/i.test(text) ? BigInt(text) : 0n;
    return id !== 0n && id === BigInt.asIntN(64, id) ? id : undefined;
  },
};
const key: Kind<string> = { takes: 'a key, or the name of a lock or an election', read: (text) => text };

/** The holder of a lock or an election has the oldest key below its name. */
async function leaseOfKey({ kv }: Client, name: string, options: CallOptions): Promise<bigint> {
  const oldest = { ...options, prefix: true, sortTarget: 'create', sortOrder: 'ascend', limit: 1 } as const;
  const found = (await kv.get(name, options)).kvs[0] ?? (await kv.get(`${name}/`, oldest)).kvs[0];
  if (found === undefined)
    throw new Refusal(409, `there is no key ${quoted(name)}, and none below ${quoted(`${name}/`)}`);
  if (found.lease !== 0n) return found.lease;
  throw new Refusal(409, `key ${quoted(Buffer.from(found.key).toString())} has no lease; GET /state lists the leases`);
}

const onLease = (run: (served: ServedCluster, found: TimeToLiveResponse) => void | Promise<void>): Command =>
  change({ lease, key }, async (served, values) => {
    if (Object.keys(values).length !== 1) throw new Refusal(400, 'pass either lease=ID or key=KEY');
    const found = await served.call(async (client, options) =>
      client.lease.timeToLive(values.lease ?? (await leaseOfKey(client, values.key ?? '', options)), options),
    );
    if (found === null) throw new Refusal(409, 'no leader is reachable: POST /heal or /advance?until=leader first');
    if (found.ttlMs < 0) throw new Refusal(409, `there is no lease ${found.id}; GET /state lists the leases`);
    await run(served, found);
    return { lease: String(found.id) };
  });

export const leaseCommands: Readonly<Record<string, Command>> = {
  '/expire': onLease(async (served, { id }) => {
    const revoked = await served.call((client, options) => client.lease.revoke(id, options), limits.request_timeout_ms);
    if (revoked === null) throw new Error(`timed out expiring lease ${id}; the revocation may still be committed`);
    for (const { host, leases } of served.endpoints.values()) if (host.isReachable) leases.reportLost(id);
  }),
  '/keep': onLease(({ endpoints }, { id, grantedTtlMs }) => {
    const owner = [...endpoints.values()].find(({ leases }) => leases.granted.has(id));
    (owner ?? endpoints.get(DEFAULT_ENDPOINT))?.leases.keep(id, grantedTtlMs);
  }),
  '/abandon': onLease(({ endpoints }, { id }) => {
    for (const { leases } of endpoints.values()) leases.abandon(id);
  }),
};
