/** Users of the leader's own locks, elections and registrations. Each contest has a name of its own. */
import { defaultPut } from '../../../common/api/default-requests.js';
import { isError, type QuorateError } from '../../../common/api/errors.js';
import type { KeyValue } from '../../../common/api/store-types.js';
import { EMPTY, fromText, toText } from '../../../common/base/bytes.js';
import { contenders, placeOf, WAITING_TTL_MS } from '../../../common/operations/lock-transactions.js';
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { pairAt } from '../../model/kv-model.js';
import { deleteRequest, put, remove, txnRequest } from '../../store/kv-steps.js';
import { must } from '../checks/failure.js';
import { isSame } from '../checks/store-model.js';
import { insist, resultIn, type Site } from '../users/site.js';

/** Longer than a waiting lease lasts without renewals. */
const PATIENT_MS = WAITING_TTL_MS + 2_000;
/** The faults are over sooner, so no request is held up for this many seconds. */
const STUCK_SECONDS = 5;
const LEASES = [101n, 102n];

const nameOf = ({ key, create_revision }: Pick<KeyValue, 'key' | 'create_revision'>): string =>
  `${toText(key)}@${create_revision}`;

const isLate = (error: QuorateError): boolean => isError(error, 'Timeout') || isError(error, 'DeadlineExceeded');

/** The keys of a lock, oldest first. */
function queueOf({ crowd }: Site, name: Uint8Array, revision?: number): readonly KeyValue[] {
  const { model } = crowd.cluster.truth;
  const pairs = model.pairs([contenders(name)], revision ?? model.now.revision);
  return pairs.toSorted((a, b) => a.create_revision - b.create_revision);
}

function judgeWin(site: Site, name: Uint8Array, won: Pick<KeyValue, 'key' | 'lease'> & { rev: number }, at: number) {
  const [first] = queueOf(site, name, at);
  const expected = { key: won.key, create_revision: won.rev, lease: won.lease };
  must(isSame(first, expected), 'the holder of a lock is the first in line', { won, at, first });
}

/** Some requests for one lock, most of which share a lease with another. */
export class Contest {
  readonly #name: Uint8Array;
  /** With 0, the leader grants a lease. */
  readonly #leases: readonly bigint[];
  #hasEvicted = false;
  /** The holds that their holders or an operator have begun to end, and the keys of those. */
  readonly #ended = new Set<string>();
  readonly #errors: QuorateError[] = [];

  constructor(private readonly site: Site) {
    this.#name = fromText(`lock ${site.chance.below(0, 2 ** 30)}`);
    this.#leases = site.chance.pick([[101n], [0n, 101n, 101n, 102n], [0n, 0n, 101n, 102n]]);
  }

  async run(): Promise<void> {
    const { site } = this;
    const { chance } = site;
    const { leases } = site.crowd.cluster.truth.model.now;
    for (const id of LEASES.filter((each) => !leases.has(each)))
      await insist(site, { op: 'lease.grant', body: { id, ttl_ms: 600_000 } });
    const spread_ms = chance.pick([5, 100, 400]);
    const later = (turn: () => Promise<void>) => site.rest(spread_ms * chance.fraction()).then(turn);
    const turns = Array.from({ length: chance.below(2, 7) }, () => later(() => this.#contend()));
    if (chance.happens(0.3)) turns.push(later(() => this.#observe()));
    if (chance.happens(0.4)) turns.push(later(() => this.#evict()));
    await Promise.all(turns);
  }

  /** At the end. Only a failed move of a waiting key to its caller's lease may leave a lock that nobody knows of. */
  judgeRemains(): void {
    const { leases } = this.site.crowd.cluster.truth.model.now;
    const mayHaveFailed = this.#errors.some((error) => error.maybe_applied || !isLate(error));
    for (const kv of queueOf(this.site, this.#name)) {
      const isExcused = leases.get(kv.lease)?.ttl_ms === WAITING_TTL_MS || (kv.version > 1 && mayHaveFailed);
      must(isExcused, 'a request that fails does not keep the lock', { kv, errors: this.#errors.map(String) });
    }
  }

  async #contend(): Promise<void> {
    const { site } = this;
    const { chance } = site;
    const name = this.#name;
    const lease = chance.pick(this.#leases);
    const key = `${toText(name)}/${lease.toString(16)}`;
    const isDue = (): boolean => queueOf(site, name).findIndex((kv) => toText(kv.key) === key) <= 0;
    const request = { op: 'lock.lock', body: { name, lease, ttl_ms: 0 } } as const;
    const asked = site.ask(request, chance.pick([20, 100, 300, PATIENT_MS, PATIENT_MS]));
    const answer = await this.#expectPrompt(asked, () => lease !== 0n && isDue());
    if (!answer.ok) {
      this.#errors.push(answer.error);
      const wasEnded = [...this.#ended].some((each) => lease === 0n || each.startsWith(`${key}@`));
      must(wasEnded || !isError(answer.error, 'SessionExpired'), 'a contender keeps its place', { key });
    }
    const won = resultIn(answer, 'lock.lock');
    if (won === undefined) return;
    judgeWin(site, name, won, won.revision);
    await site.rest(chance.pick([0, 0, 20, 200, 200, 1_000]));
    // A waiter whose key is gone must not learn of it only at its turn.
    if (this.#hasEvicted) await site.rest(1_000 * (STUCK_SECONDS + 2));
    const hold = nameOf({ key: won.key, create_revision: won.rev });
    const isKept = this.#ended.has(hold) || queueOf(site, name).some((kv) => nameOf(kv) === hold);
    must(isKept, 'a holder keeps its key', { hold });
    this.#ended.add(hold);
    await insist(site, { op: 'election.resign', body: { leader: { ...won, name } } });
  }

  /** An operator deletes a key, perhaps in a revision that is too large to be looked through. */
  async #evict(): Promise<void> {
    const { site } = this;
    const { length } = queueOf(site, this.#name);
    // A contender that has just entered is about to read its queue.
    for (let turns = 0; turns < 40 && queueOf(site, this.#name).length <= length; turns++) await site.rest(5);
    const kv = queueOf(site, this.#name).at(site.chance.pick([-2, -2, -1]));
    if (kv === undefined) return;
    this.#ended.add(nameOf(kv));
    this.#hasEvicted = true;
    const compare = { ...kv, range_end: EMPTY, target: 'create', result: 'equal' } as const;
    const others = site.chance.pick([[], ['aa', 'bb', 'cc']]).map((key) => put(key));
    await site.ask({ op: 'kv.txn', body: txnRequest([compare], [remove(kv.key), ...others]) });
  }

  async #observe(): Promise<void> {
    const { site } = this;
    const name = this.#name;
    const after_revision = site.crowd.cluster.truth.model.now.revision;
    const [before] = queueOf(site, name);
    const isNew = (kv: KeyValue | undefined): boolean =>
      kv !== undefined && kv.create_revision !== before?.create_revision;
    const asked = site.ask({ op: 'election.observe', body: { name, after_revision } }, 7_000);
    const answer = await this.#expectPrompt(asked, () => isNew(queueOf(site, name)[0]));
    const seen = resultIn(answer, 'election.observe');
    if (seen === undefined) return;
    const isRight =
      seen.kv.mod_revision !== before?.mod_revision && isSame(seen.kv, queueOf(site, name, seen.revision)[0]);
    must(isRight, 'an observer is told of a new leader', { seen, before });
  }

  async #expectPrompt(asked: Promise<Answer>, isDue: () => boolean): Promise<Answer> {
    for (let seconds = 0; seconds <= STUCK_SECONDS; seconds = isDue() ? seconds + 1 : 0) {
      const answer = await Promise.race([asked, this.site.rest(1_000)]);
      if (answer !== undefined) return answer;
    }
    must(false, 'a request does not wait for what has happened', { queue: queueOf(this.site, this.#name) });
  }
}

const TTL_MS = 300;

/** One request of a contender that names itself. Other users have the same names. */
export async function holdByName(site: Site): Promise<void> {
  const { chance, crowd } = site;
  const { world, truth } = crowd.cluster;
  const named = { name: fromText('named'), holder: fromText(chance.pick(['a', 'b'])) };
  if (chance.happens(0.15)) return void (await site.ask({ op: 'lock.leave', body: named }));
  if (chance.happens(0.1)) return overwrite(site, placeOf(named).key, EMPTY);
  const asked_ms = world.now_ms();
  const body = { ...named, ttl_ms: TTL_MS, wait_ms: chance.pick([0, 100]) };
  const held = resultIn(await site.ask({ op: 'lock.hold', body }), 'lock.hold');
  if (held?.held !== true) return;
  const [first] = queueOf(site, named.name, held.revision);
  must(first?.create_revision === held.rev, 'the holder of a lock is the first in line', { held, first });
  truth.promises.renewed(held.lease, held.valid_ms, asked_ms);
}

/** One request of a registration, whose key other users register and overwrite too. */
export async function register(site: Site): Promise<void> {
  const { chance, crowd } = site;
  const { world, truth } = crowd.cluster;
  const [key, value] = [fromText('registered'), fromText(chance.pick(['up', 'up', 'up', 'down']))];
  if (chance.happens(0.2)) return overwrite(site, key, value);
  const asked_ms = world.now_ms();
  const request: Request = { op: 'kv.register', body: { renew: true, key, value, ttl_ms: TTL_MS } };
  const done = resultIn(await site.ask(request), 'kv.register');
  if (done === undefined) return;
  const kv = pairAt(truth.model.now, key, done.revision);
  must(isSame(kv, { value, lease: done.lease }), 'a registered key has its value and its lease', { done, kv });
  truth.promises.renewed(done.lease, done.ttl_ms, asked_ms);
}

/** Changes one key in several ways, without waiting for the responses. */
export async function changeInOrder(site: Site): Promise<void> {
  const { chance } = site;
  const [key, value] = [fromText(`in order ${chance.below(0, 2 ** 30)}`), fromText('up')];
  const registration: Request = { op: 'kv.register', body: { renew: true, key, value, ttl_ms: 2_000 } };
  const overwriting: Request = { op: 'kv.put', body: defaultPut(key) };
  const deletion: Request = { op: 'kv.delete', body: deleteRequest(key) };
  const kinds = [registration, registration, registration, overwriting, deletion];
  const requests = Array.from({ length: chance.below(3, 9) }, () => chance.pick(kinds));
  const asked: Promise<Answer>[] = [];
  for (const request of requests) {
    asked.push(site.ask(request, 1_500));
    // The next request may come just when one of the earlier ones has finished.
    if (chance.happens(0.6)) await (chance.happens(0.5) ? site.rest() : chance.pick(asked));
  }
  const answers = await Promise.all(asked);
  const done = answers.flatMap((answer, n) => (answer.ok ? [{ op: requests[n]?.op, at: answer.header.revision }] : []));
  for (const [n, later] of done.entries()) {
    // A registration may pass an equal one.
    const passed = done.slice(0, n).filter(({ op, at }) => at > later.at && (op !== 'kv.register' || op !== later.op));
    must(passed.length === 0, "a connection's writes keep their order", { key, done });
  }
}

async function overwrite(site: Site, key: Uint8Array, value: Uint8Array): Promise<void> {
  await site.ask({ op: 'kv.put', body: { ...defaultPut(key), value } });
}
