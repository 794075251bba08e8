/** Programs with nothing but a NATS client, which follow, register, lock and lead by repeating one request. */
import { randomUUID } from 'node:crypto';
import { connect, headers, type NatsConnection } from 'nats';
import { QuorateError } from '../../../../client/index.js';
import { pause } from '../../../../server/system/clock.js';
import type { ModelKv } from '../../../simulation/checks/model.js';
import { COUNTER, LOCK, type Written } from '../../support/fencing-judge.js';
import { PASSWORD, type ReplicaSite } from '../deployment.js';
import { changeOf } from '../ledger.js';
import { insist } from '../patience.js';
import { type Change, DOCUMENTS, type Lease, now_ms, RECIPES, type Watch } from '../record.js';
import type { Round } from '../round.js';
import { until } from '../../../support/until.js';
import { keepWorking } from './repeat.js';

const TTL_MS = 3_000;
const WAIT_MS = 1_000;
const LOOPS = `${RECIPES}loops/`;
/** No fault explains these codes. */
const IMPOSSIBLE = ['InvalidArgument', 'OutOfRange', 'NotFound', 'Unknown', 'Unimplemented'];

interface Pair {
  readonly key: string;
  readonly value: string;
  readonly create_revision: number;
  readonly mod_revision: number;
  readonly version: number;
}

/** The fields of all responses that these callers read. */
interface Response {
  readonly error?: { readonly code: string; readonly message: string };
  readonly header: { readonly revision: number };
  readonly events: readonly { readonly type: 'put' | 'delete'; readonly kv: Pair }[];
  readonly kvs: readonly Pair[];
  readonly cursor: string;
  readonly cursor_revision: number;
  readonly reset: boolean;
  readonly complete: boolean;
  readonly held: boolean;
  readonly succeeded: boolean;
  readonly rev: number;
  readonly valid_ms: number;
  readonly ttl_ms: number;
  readonly key: string;
  readonly lease: string;
  readonly token: string;
}

class PlainCaller {
  #token = '';

  constructor(
    private readonly nats: NatsConnection,
    private readonly root: string,
    readonly place: string,
  ) {}

  /** One attempt. Throws a QuorateError if a fault may explain its failure. */
  async call(operation: string, body: object): Promise<Response> {
    this.#token ||= (await this.#send('auth.authenticate', { name: 'app', password: PASSWORD })).token;
    return this.#send(operation, body);
  }

  async #send(operation: string, body: object): Promise<Response> {
    const options = { headers: headers(), timeout: WAIT_MS + 2_000 };
    if (this.#token !== '') options.headers.set('Quorate-Token', this.#token);
    const message = await this.nats.request(`${this.root}.${operation}`, JSON.stringify(body), options).catch(String);
    if (typeof message === 'string') throw new QuorateError('Unavailable', message);
    // A subscriber to all subjects has responded before the member.
    if (message.data.length === 0) throw new QuorateError('Unavailable', 'the response is empty');
    const response = message.json<Response>();
    const { code = '', message: text = '' } = response.error ?? {};
    if (code === '') return response;
    if (code === 'Unauthenticated') this.#token = '';
    throw IMPOSSIBLE.includes(code) ? new Error(`${operation}: ${text}`) : new QuorateError('Unavailable', text);
  }
}

export async function runLoops(round: Round): Promise<void> {
  const { deployment } = round;
  await Promise.all([undefined, ...deployment.sites].map((site) => runAt(round, site)));
  const isLeft = async (prefix: string): Promise<boolean> =>
    (await insist(() => deployment.operator.kv.get(prefix, { prefix: true, countOnly: true }))).count > 0;
  for (const prefix of [LOOPS, `${round.record.locks.prefix}${LOCK}/`]) {
    await until(`the keys below ${prefix} have expired`, async () => !(await isLeft(prefix)));
  }
}

async function runAt(round: Round, site: ReplicaSite | undefined): Promise<void> {
  const { nats: center, cluster } = round.deployment;
  const servers = site === undefined ? [...center.urls] : site.leaf.url;
  const reconnecting = { maxReconnectAttempts: -1, reconnectTimeWait: 250, pingInterval: 1_000 };
  const nats = await connect({ servers, waitOnFirstConnect: true, ...reconnecting });
  const root = site === undefined ? cluster.clusterName : `${cluster.clusterName}.replica.${site.name}`;
  const caller = new PlainCaller(nats, root, site?.name ?? 'center');
  try {
    await Promise.all([
      keepWorking(round, 'following in a loop', 50, following(round, caller)),
      keepWorking(round, 'registering in a loop', 100, () => register(round, caller)),
      keepWorking(round, 'leading in a loop', 100, () => lead(round, caller)),
      // A longer queue would outlast the lease of the contender at the etcd API.
      site === undefined && keepWorking(round, 'the lock in a loop', 500, () => holdLock(round, caller)),
    ]);
  } finally {
    await nats.close();
  }
}

const modelOf = ({ key, value, create_revision, mod_revision, version }: Pair): ModelKv => ({
  key,
  value,
  create: create_revision,
  mod: mod_revision,
  version,
});

/** Returns a step that sends one request. It records the keys after a reset as a view, and the rest as a watch. */
function following({ record }: Round, caller: PlainCaller): () => Promise<void> {
  const watcher = `${DOCUMENTS} in a loop at ${caller.place}`;
  let cursor = '';
  let watch: Watch | null = null;
  let gathered: Change[] = [];
  return async () => {
    const body = { key: DOCUMENTS, prefix: true, cursor, wait_ms: WAIT_MS };
    const response = await caller.call('watch.history', body);
    cursor = response.cursor;
    if (response.reset) [watch, gathered] = [null, []];
    gathered.push(...response.events.map(({ type, kv }) => changeOf(type, modelOf(kv))));
    if (!response.complete) return;
    const revision = response.cursor_revision;
    const changes = gathered.splice(0);
    if (watch !== null) {
      watch.changes.push(...changes);
      watch.upTo = revision;
    } else if (revision < record.first.revision) cursor = '';
    else {
      record.views.push({ holder: watcher, prefix: DOCUMENTS, revision, kvs: changes.flatMap(({ kv }) => kv ?? []) });
      watch = { watcher, prefix: DOCUMENTS, after: revision, upTo: revision, changes: [], error: '' };
      record.watches.push(watch);
    }
  };
}

/** Renews a key a few times, and leaves it to expire. */
async function register({ record, chance }: Round, caller: PlainCaller): Promise<void> {
  const body = { key: `${LOOPS}services/${randomUUID()}`, ttl_ms: TTL_MS, renew: true };
  const promise: Lease = { key: body.key, promised_ms: 0 };
  record.leases.push(promise);
  let first: string | undefined;
  for (let requests = chance.below(2, 5); requests > 0; requests--) {
    const sent_ms = now_ms();
    const { lease, ttl_ms } = await caller.call('kv.put', body);
    first ??= lease;
    if (lease !== first) return;
    promise.promised_ms = sent_ms + ttl_ms;
    await pause(TTL_MS / 3);
  }
}

/** Repeats the request through faults. Resolves with the next response that has `held`, or null after the round. */
async function untilHeld({ signal }: Round, caller: PlainCaller, operation: string, named: object) {
  while (!signal.aborted) {
    const sent_ms = now_ms();
    try {
      const response = await caller.call(operation, { ...named, ttl_ms: TTL_MS, wait_ms: WAIT_MS });
      if (response.held) return { ...response, until_ms: sent_ms + response.valid_ms };
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      await pause(250);
    }
  }
  return null;
}

/** Leads for a few requests. Then it resigns, or falls silent and uses all the time that it was promised. */
async function lead(round: Round, caller: PlainCaller): Promise<void> {
  const { record, chance } = round;
  const named = { name: `${LOOPS}election`, holder: `${caller.place}-${randomUUID()}` };
  for (let requests = chance.below(1, 4); requests > 0; requests--) {
    const held = await untilHeld(round, caller, 'election.campaign', named);
    if (held === null) break;
    record.tenures.push({ holder: named.holder, token: held.rev, began_ms: now_ms(), ended_ms: held.until_ms });
    await pause(200);
  }
  if (chance.happens(0.2)) return;
  const left_ms = now_ms();
  for (const tenure of record.tenures) {
    if (tenure.holder === named.holder) tenure.ended_ms = Math.min(tenure.ended_ms, left_ms);
  }
  await caller.call('election.resign', named);
}

/** Raises the counter under the lock that the TypeScript client and etcd's API use too. */
async function holdLock(round: Round, caller: PlainCaller): Promise<void> {
  const { prefix, writes } = round.record.locks;
  const named = { name: prefix + LOCK, holder: randomUUID() };
  try {
    const held = await untilHeld(round, caller, 'lock.lock', named);
    if (held === null) return;
    const [last] = (await caller.call('kv.range', { key: prefix + COUNTER })).kvs;
    const count = last === undefined ? 0 : (JSON.parse(last.value) as Written).count;
    const written: Written = { who: `a loop at ${caller.place}`, token: held.rev, count: count + 1 };
    const { succeeded, header } = await caller.call('kv.txn', {
      compare: [{ key: held.key, create_revision: held.rev }],
      success: [{ put: { key: prefix + COUNTER, value: JSON.stringify(written) } }],
    });
    if (succeeded) writes.push({ ...written, key: held.key.slice(prefix.length), revision: header.revision });
  } finally {
    await caller.call('lock.unlock', named);
  }
}
