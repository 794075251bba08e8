/** Compares the events that a watcher received with the replayed log. */
import type { WatchResponse } from '../../../client/index.js';
import type * as wire from '../../../common/api/watch-types.js';
import { compareBytes, toText } from '../../../common/base/bytes.js';
import { pairAt } from '../../model/kv-model.js';
import { must } from './failure.js';
import type { State } from './model.js';
import type { Truth } from './committed-log.js';
import { isSame, type StoreModel } from './store-model.js';

const EVERY_REVISION = 'a watcher sees every revision, each once and in order';
const AS_IT_WAS = 'a watcher sees a revision whole, and as it was';

/** Judges the responses to one watcher as they come. */
export class WatchJudge {
  /** Everything up to this revision was delivered. */
  #upTo: number;
  /** The part of the initial state that has come; null if no more of it is due. */
  #initial: wire.WatchEvent[] | null;
  #fragments: wire.WatchEvent[] = [];

  /** `created`: the revision in the first response. `compacted`: the revision before which history may be gone. */
  constructor(
    private readonly model: StoreModel,
    private readonly watcher: { readonly at: string; readonly create: wire.WatchCreate },
    created: number,
    private readonly compacted = () => model.now.compact_revision,
  ) {
    const { start_revision, initial_state } = watcher.create;
    this.#initial = initial_state ? [] : null;
    this.#upTo = start_revision > 0 ? start_revision - (initial_state ? 0 : 1) : created;
  }

  get upTo(): number {
    return this.#upTo;
  }

  fragment(events: readonly wire.WatchEvent[]): void {
    this.#fragments.push(...events);
  }

  dropFragments(): void {
    this.#fragments = [];
  }

  received(response: wire.WatchResponse): void {
    this.fragment(response.events);
    if (response.fragment) return;
    const events = this.#fragments.splice(0);
    if (response.initial) this.#receivedInitial(events, response.more);
    else this.reached(response.revision, events);
  }

  /** The watcher is told that with these events it has everything up to `revision`. */
  reached(revision: number, events: readonly wire.WatchEvent[] = []): void {
    if (revision <= this.#upTo && events.length === 0) return;
    const { model, watcher } = this;
    must(this.#initial === null, 'a watcher begins with the whole state of its revision', { ...watcher, revision });
    const span = { after: this.#upTo, upTo: revision, compacted: this.compacted() };
    judgeEvents(model, watcher.create, span, events, watcher);
    this.#upTo = revision;
  }

  endedAsCompacted(compact_revision: number): void {
    const facts = { ...this.watcher, compact_revision, upTo: this.#upTo, compacted: this.compacted() };
    const needed = this.#initial === null ? this.#upTo + 1 : this.#upTo;
    const isGone = needed < compact_revision && compact_revision <= this.compacted();
    must(isGone, 'only what is compacted is refused as compacted', facts);
  }

  #receivedInitial(events: readonly wire.WatchEvent[], more: boolean): void {
    const { ranges, initial_after } = this.watcher.create;
    const told = [...(this.#initial ?? []), ...events];
    const all = this.model.pairs(ranges, this.#upTo).filter(({ key }) => compareBytes(key, initial_after) > 0);
    const expected = (more ? all.slice(0, told.length) : all).map((kv) => ({ event: { type: 'put', kv } }));
    const isRight = this.#initial !== null && isSame(told, expected);
    const facts = { ...this.watcher, revision: this.#upTo, told, expected };
    must(isRight, 'a watcher begins with the whole state of its revision', facts);
    this.#initial = more ? told : null;
  }
}

/** The revisions that a response covers. A previous pair from before `compacted` may be missing. */
interface Span {
  readonly after: number;
  readonly upTo: number;
  readonly compacted: number;
}

export function judgeEvents(
  model: StoreModel,
  { ranges, filters, prev_kv }: Pick<wire.WatchCreate, 'ranges' | 'filters' | 'prev_kv'>,
  span: Span,
  told: readonly wire.WatchEvent[],
  about: Record<string, unknown>,
): void {
  const expected = model.events(ranges, span.after, span.upTo).filter(({ type }) => !filters.includes(`no${type}`));
  const events = told.map(({ event }) => event);
  const facts = { ...about, ...span, events, expected };
  must(span.upTo <= Math.max(span.after, model.now.revision), 'a watcher is not ahead of what happened', facts);
  const revisionsOf = (all: typeof events): string => [...new Set(all.map(({ kv }) => kv.mod_revision))].join();
  must(revisionsOf(events) === revisionsOf(expected), EVERY_REVISION, facts);
  must(isSame(events, expected), AS_IT_WAS, facts);
  for (const { event, prev_kv: previous } of told) {
    const before = event.kv.mod_revision - 1;
    if (previous === null && (!prev_kv || before < span.compacted)) continue;
    const was = pairAt(model.now, event.kv.key, before);
    must(isSame(previous, was), 'an event has the pair that it replaced', { ...about, ...span, event, previous, was });
  }
}

/** The responses that one of the client's watchers of all keys received, from its start to its end. */
export interface Watched {
  readonly after: number;
  readonly responses: readonly WatchResponse[];
  readonly upTo: () => number;
}

/**
 * One revision by the model: `put <key>` and `delete <key>`, sorted. The model does not know in which order a
 * transaction changed them.
 */
function eventsOf(after: State, before: State): readonly string[] {
  const puts = [...after.keys.values()].filter(({ mod }) => mod === after.revision).map(({ key }) => [key, 'put']);
  const deletes = [...before.keys.keys()].filter((key) => !after.keys.has(key)).map((key) => [key, 'delete']);
  return [...puts, ...deletes].map(([key, type]) => `${type} ${key}`).sort();
}

/** Filtered, ordered, unique, atomic, reliable, resumable, bookmarkable (reference 2.5): exactly what happened. */
export function judgeWatched(truth: Truth, { after, responses, upTo }: Watched): void {
  let at = after;
  for (const response of responses) {
    const revisions = [...new Set(response.events.map(({ kv }) => kv.modRevision))];
    for (const revision of revisions) {
      const expected = eventsOf(truth.at(revision), truth.at(revision - 1));
      const received = response.events.filter(({ kv }) => kv.modRevision === revision);
      const facts = { revision, at, expected, told: received.map(({ type, kv }) => `${type} ${toText(kv.key) ?? ''}`) };
      must(revision === at + 1, EVERY_REVISION, facts);
      must(facts.told.toSorted().join() === expected.join(), AS_IT_WAS, facts);
      at = revision;
    }
    must(response.header.revision >= at, 'a response is not older than its events', { at });
  }
  must(upTo() <= Math.max(at, truth.state.revision), 'a watcher is not ahead of what happened', { at, upTo: upTo() });
}
