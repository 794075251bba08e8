/** The test server's control requests, by URL path: faults, virtual time, endpoints and leases. */
import type { TimeToLiveResponse } from '../../client/lease-types.js';
import type { CallOptions, Client } from '../../client/types.js';
import { limits } from '../../common/limits.js';
import { type Kind, oneOf, textSuchAs, token } from '../../server/config/flag-types.js';
import { readDurationMs } from '../../server/config/spellings.js';
import { YEAR_MS } from '../testing/arguments.js';
import type { Host } from '../testing/host.js';
import { RESERVED_NAMES } from '../testing/memory-cluster.js';
import { change, command, type Command, needed } from './command.js';
import { testServerOptions } from './options.js';
import { openPort } from './port.js';
import { quoted, Refusal } from './refusal.js';
import { DEFAULT_ENDPOINT, type ServedCluster } from './served-cluster.js';
import { listLeases, stateOf } from './state.js';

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

/** The control requests for one lease, named by its id or by a key or lock that it holds. */
const leaseCommands: Readonly<Record<string, Command>> = {
  '/expire': onLease(async (served, { id }) => {
    const revoked = await served.call((client, options) => client.lease.revoke(id, options), limits.request_timeout_ms);
    if (revoked === null) throw new Error(`timed out expiring lease ${id}; the revocation may still be committed`);
    for (const { host, leases } of served.endpoints.values()) if (host.isReachable) leases.reportLost(id);
  }),
  '/keep': onLease(({ endpoints }, { id, grantedTtlMs }) => {
    const owner = endpoints.values().find(({ leases }) => leases.granted.has(id));
    (owner ?? endpoints.get(DEFAULT_ENDPOINT))?.leases.keep(id, grantedTtlMs);
  }),
  '/abandon': onLease(({ endpoints }, { id }) => {
    for (const { leases } of endpoints.values()) leases.abandon(id);
  }),
};

const ENDPOINTS_MAX = 256;

/** The unit is required: etcd counts in seconds, and many languages in milliseconds. */
const span: Kind<number> = {
  takes: 'a duration with a unit, such as 500ms, 15s or 1h30m, from 0 to a year',
  read: (text) => {
    const span_ms = readDurationMs(text);
    return span_ms !== undefined && span_ms <= YEAR_MS ? span_ms : undefined;
  },
};
const target = textSuchAs('name', 'the name of a member or an endpoint, or leader, or follower');
const word = token(64);
const name: Kind<string> = {
  takes: `${word.takes}, other than a member's name and ${RESERVED_NAMES.join(', ')}`,
  read: (text) => (word.read(text) !== text || /^n\d+$/.test(text) || RESERVED_NAMES.includes(text) ? undefined : text),
};
const { members, seed, port } = testServerOptions;

const advance = change({ by: span, until: oneOf('leader') }, async (served, { by, until }) => {
  if ((by === undefined) === (until === undefined)) throw new Refusal(400, 'pass either by=15s or until=leader');
  await (by === undefined ? served.elect() : served.core.advance(by));
  return {};
});

const endpoint = change({ name, port: port.kind }, async (served, values, hosts) => {
  const wanted = needed('name', values.name, name);
  const url = served.endpoints.get(wanted)?.port.url;
  if (url !== undefined) {
    if (!values.port || url.endsWith(`:${values.port}`)) return { url };
    throw new Refusal(409, `endpoint ${wanted} already exists at ${url}: use another name, or omit port`);
  }
  if (served.endpoints.size >= ENDPOINTS_MAX) {
    throw new Refusal(409, `too many endpoints (limit ${ENDPOINTS_MAX}): reuse one, or POST /reset`);
  }
  const opened = await openPort(hosts, values.port ?? 0, 'port').catch(({ message }: Error) => {
    throw new Refusal(409, message);
  });
  await served.serve(wanted, opened);
  return { url: opened.url };
});

/** Injects a fault. The response names the host, because the target `leader` may soon mean another member. */
function hit<T extends Host>(host: T, fault: (host: T) => void): object {
  fault(host);
  return { target: host.name };
}

const targetOf = (values: { readonly target?: string }): string => needed('target', values.target, target);

function pause(host: Host): void {
  if (host.faults().includes('killed')) throw new Refusal(409, `${host.name} was killed: restart it before pausing it`);
  host.pause();
}

export const commands: Readonly<Record<string, Command>> = {
  '/state': command('GET', {}, async (server) => {
    const served = await server.current();
    const leases = await listLeases(served);
    await served.core.advance(0);
    return { ...stateOf(served), leases };
  }),
  '/advance': advance,
  '/endpoint': endpoint,
  '/cut-off': change({ target }, (served, values) => hit(served.host(targetOf(values)), (host) => host.cutOff())),
  '/pause': change({ target }, (served, values) => hit(served.host(targetOf(values)), pause)),
  '/kill': change({ target }, (served, values) => hit(served.member(targetOf(values)), (host) => host.kill())),
  '/restart': change({ target }, (served, values) => hit(served.member(targetOf(values)), (host) => host.restart())),
  '/slow-disk': change({ target, sync: span }, (served, values) =>
    hit(served.member(targetOf(values)), (host) => host.slowDisk(needed('sync', values.sync, span))),
  ),
  '/heal': change({ target }, (served, values) => {
    if (values.target !== undefined) return hit(served.host(values.target), (host) => host.heal());
    served.core.heal();
    return {};
  }),
  ...leaseCommands,
  '/reset': command('POST', { members: members.kind, seed: seed.kind }, (server, values) =>
    server.reset(values).then(stateOf),
  ),
  '/stop': command('POST', {}, (server) => {
    server.stop();
    return Promise.resolve({});
  }),
};
