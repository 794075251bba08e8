/** What the users of a site do: they write, read, hold leases carelessly, watch, and keep a copy page by page. */
import type { FollowRequest, FollowResult } from '../../../actors/requests/reads/follow-page.js';
import { defaultRange } from '../../../common/api/default-requests.js';
import { isError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { WatchCreate } from '../../../common/api/watch-types.js';
import { fromText, prefixEnd } from '../../../common/base/bytes.js';
import type { WatcherCallbacks } from '../../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { must } from '../checks/failure.js';
import { isSame } from '../checks/store-model.js';
import { WatchJudge } from '../checks/watch-check.js';
import { administer, useAccount } from './accounts.js';
import { PREFIXES } from './draws.js';
import type { Site } from './site.js';

/** One turn of each kind of user. */
const turns = {
  write: (site) => burst(site, () => site.draws.write()),
  read: (site) => burst(site, () => site.draws.read()),
  readPast: (site) => site.ask(site.draws.readOfPast()),
  readBulk,
  holdLease,
  raceLease,
  watch: (site) => watch(site, site.chance.pick([1, 4, 12]), 8),
  glance: (site) => watch(site, 1, 1),
  follow,
  administer,
  useAccount,
} satisfies Record<string, (site: Site) => Promise<unknown>>;

/** How many users there are of each kind. */
export type Programs = { readonly [Kind in keyof typeof turns]?: number };

export function startPrograms(site: Site, programs: Programs): void {
  for (const [kind, turn] of Object.entries(turns)) {
    for (let n = programs[kind as keyof Programs] ?? 0; n > 0; n--) site.repeat(() => turn(site));
  }
}

/** Calls that are made together travel in one batch. */
const burst = (site: Site, draw: () => Request): Promise<unknown> =>
  Promise.all(Array.from({ length: site.chance.pick([1, 1, 4]) }, () => site.ask(draw())));

/** Reads so many keys and changes, behind so many others, that the store fetches, scans and skips them in steps. */
async function readBulk(site: Site): Promise<void> {
  const { chance, draws, crowd } = site;
  const [skipped, wanted] = chance.shuffled(PREFIXES) as [string, string];
  const start_revision = crowd.cluster.truth.state.revision + 1;
  // After half a megabyte of other keys, a scan goes over to the index.
  if (chance.happens(0.6)) await site.ask(draws.putMany(skipped, 6, 90_000));
  for (let n = chance.pick([2, 7, 7]); n > 0; n--) await site.ask(draws.putMany(wanted, 40, 0));
  // Until they are flushed, the changes are read from memory.
  await site.rest(chance.pick([0, 550, 550]));
  const range = { key: fromText(wanted), range_end: prefixEnd(fromText(wanted)) };
  const history = { ranges: [range], start_revision, prev_kv: chance.happens(0.3), limit: 0 };
  await Promise.all([
    site.ask({ op: 'watch.history', body: history }),
    site.ask({ op: 'kv.range', body: { ...defaultRange(range.key), ...range, revision: start_revision + 1 } }),
  ]);
}

/**
 * Aims renewals, revocations and grants of one short lease at the moments of its checkpoints and its expiry. It does
 * not wait for one call before it makes the next, so that they are in flight together with the leader's own proposals.
 */
async function raceLease(site: Site): Promise<void> {
  const { chance, draws } = site;
  const id = draws.leaseId();
  const ttl_ms = chance.pick([100, 200, 400]);
  const renew = () => site.ask({ op: 'lease.keepalive', body: { ids: [...new Set([id, draws.leaseId()])] } });
  const revoke = () => site.ask({ op: 'lease.revoke', body: { id } });
  // The next lease of this id outlives what is still in flight for this one.
  const grantAgain = () => site.ask({ op: 'lease.grant', body: { id, ttl_ms: chance.pick([ttl_ms, 1_000]) } });
  const replace = () => Promise.all([revoke(), grantAgain()]);
  // Nobody knows the id of this one, so only its expiry can end it.
  if (chance.happens(0.3)) await site.ask({ op: 'lease.grant', body: { id: 0n, ttl_ms } });
  await site.ask({ op: 'lease.grant', body: { id, ttl_ms } });
  const calls: Promise<unknown>[] = [];
  for (let n = chance.below(1, 6); n > 0; n--) {
    await site.rest(ttl_ms * chance.pick([0.1, 0.55, 0.8, 1]) + 50 * chance.fraction());
    calls.push(chance.pick<() => Promise<unknown>>([renew, renew, renew, replace, grantAgain])());
  }
  await Promise.all(calls);
}

/** Renews late, so that its leases have checkpoints, or even too late. Other users have the same ids. */
async function holdLease(site: Site): Promise<void> {
  const { chance, draws } = site;
  const id = draws.leaseId();
  const ttl_ms = chance.pick([400, 400, 800, 1_600]);
  const ids = [...new Set([id, chance.happens(0.7) ? draws.leaseId() : id])];
  await Promise.all(ids.map((each) => site.ask({ op: 'lease.grant', body: { id: each, ttl_ms } })));
  await site.ask(draws.attach(id));
  for (let renewals = chance.below(0, 6); renewals > 0 && !site.crowd.isStopped(); renewals--) {
    await site.rest(ttl_ms * chance.pick([0.3, 0.65, 0.65, 0.8, 1 + 0.1 * chance.fraction()]));
    await site.ask({ op: 'lease.keepalive', body: { ids } });
    if (chance.happens(0.4)) await site.ask({ op: 'lease.timetolive', body: { id, keys: true } });
    if (chance.happens(0.2)) await site.ask({ op: 'lease.list', body: {} });
  }
  if (chance.happens(0.3)) return;
  // What the leader proposes for the old lease in this moment must not hit the new one.
  await site.rest(ttl_ms * chance.pick([0.5, 0.75, 1]));
  const revoked = site.ask({ op: 'lease.revoke', body: { id } });
  await Promise.all([revoked, site.ask({ op: 'lease.grant', body: { id, ttl_ms } })]);
}

/** One watcher, for some rounds of at most `pauses` each. One that is there when the faults end must catch up. */
async function watch(site: Site, rounds: number, pauses: number): Promise<void> {
  const { chance, crowd } = site;
  const create = site.draws.watch();
  const seen = new Seen(site, create);
  const watcher = site.place.port.watch(create, ANONYMOUS, seen);
  for (let round = 0; round < rounds && !seen.hasEnded && !crowd.isStopped(); round++) {
    const isPausing = chance.happens(0.3);
    if (isPausing) watcher.pause();
    await site.rest(pauses * crowd.pause_ms * chance.fraction());
    if (isPausing) watcher.resume();
    if (chance.happens(0.3)) watcher.requestProgress(0);
    // A caller resumes after this revision, so it must not be ahead of the events.
    if (!seen.hasEnded) seen.reached(watcher.revision ?? 0);
  }
  const { revision } = crowd.cluster.truth.state;
  while (crowd.isStopped() && !seen.hasEnded && seen.upTo < revision) {
    await site.rest(200);
    seen.reached(watcher.revision ?? 0);
  }
  watcher.cancel();
}

/** Passes what a watcher is told to its judge. */
class Seen implements WatcherCallbacks {
  hasEnded = false;
  #judge: WatchJudge | null = null;
  readonly #judgeStart: (revision: number) => void;

  constructor(
    private readonly site: Site,
    private readonly create: WatchCreate,
  ) {
    this.#judgeStart = site.expectNoOlder({ create });
  }

  get upTo(): number {
    return this.#judge?.upTo ?? 0;
  }

  readonly created: WatcherCallbacks['created'] = (_header, revision) => {
    const { crowd, place } = this.site;
    const watcher = { at: place.name, create: this.create };
    crowd.counts.watchers++;
    if (this.create.start_revision === 0) this.site.judge(() => this.#judgeStart(revision));
    this.#judge ??= new WatchJudge(crowd.cluster.truth.model, watcher, revision, () => place.compacted());
  };

  readonly fragment: WatcherCallbacks['fragment'] = (_revision, events) => this.#judge?.fragment(events);

  readonly dropFragments = (): void => this.#judge?.dropFragments();

  readonly events = (): void => this.site.judge(() => must(false, 'a watcher that asks for whole responses gets them'));

  readonly response: NonNullable<WatcherCallbacks['response']> = (_header, response) =>
    this.site.judge(() => {
      must(this.#judge !== null && !this.hasEnded, 'a watcher gets events only between its start and its end');
      this.#judge.received(response);
    });

  readonly progress: WatcherCallbacks['progress'] = (_header, revision) => this.reached(revision);

  readonly ended: WatcherCallbacks['ended'] = ({ compact_revision }) => {
    this.hasEnded = true;
    if (compact_revision > 0) this.site.judge(() => this.#judge?.endedAsCompacted(compact_revision));
  };

  reached(revision: number): void {
    this.site.judge(() => this.#judge?.reached(revision));
  }
}

/** Reads all keys of some ranges in pages, and then their changes. Each page may come from another member. */
async function follow(site: Site): Promise<void> {
  const { chance, crowd } = site;
  const { model } = crowd.cluster.truth;
  const ranges = site.draws.ranges();
  const max_bytes = chance.pick([3_500, 100_000]);
  let cursor: FollowRequest['cursor'] = null;
  /** The revision of the last complete copy, and the events since. */
  let copied: number | null = null;
  let events: FollowResult['events'] = [];
  for (let pages = chance.pick([5, 30]); pages > 0 && !crowd.isStopped(); pages--) {
    const body: FollowRequest = { ranges, cursor, max_bytes, wait_ms: chance.pick([0, 300]) };
    const answer = await site.ask({ op: 'watch.follow', body });
    if (!answer.ok && isError(answer.error, 'Compacted')) return;
    if (!('result' in answer) || answer.result.op !== 'watch.follow') {
      await site.rest();
      continue;
    }
    const page = answer.result.body;
    crowd.counts.pages++;
    cursor = page.cursor;
    if (page.reset) copied = null;
    events = page.reset ? page.events : [...events, ...page.events];
    if (!page.complete) continue;
    const upTo = page.cursor_revision;
    const expected =
      copied === null
        ? model.pairs(ranges, upTo).map((kv) => ({ type: 'put', kv }))
        : model.events(ranges, copied, upTo);
    const facts = { at: site.place.name, ranges, copied, upTo, events, expected };
    must(upTo >= (copied ?? 0) && isSame(events, expected), 'pages add up to the state of their revision', facts);
    copied = upTo;
    events = [];
    await site.rest();
  }
}
