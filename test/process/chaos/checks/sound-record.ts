/** The record of a small round in which every promise was kept, for tests that plant an error in it. */
import { changeKeys, emptyState, type Input, type KeyChange, type Output } from '../../../simulation/checks/model.js';
import { COUNTER, LOCK } from '../../support/fencing-judge.js';
import { DOCUMENTS, emptyRecord, type RoundRecord } from '../record.js';

export const DOCUMENT = `${DOCUMENTS}1`;
export const OTHER_DOCUMENT = `${DOCUMENTS}2`;

/** Each revision is made at this time. */
export const timeOf = (revision: number): number => revision * 1_000;

/** A record with a store of its own, which a test can go on changing. */
export class Story {
  readonly record = emptyRecord(1);
  #state = emptyState;

  /** Makes one revision, and gives its number. */
  change(...changes: readonly KeyChange[]): number {
    const { record } = this;
    this.#state = changeKeys(this.#state, changes);
    const { revision, keys } = this.#state;
    for (const [key] of changes)
      record.changes.push({ revision, key, kv: keys.get(key) ?? null, seen_ms: timeOf(revision) });
    record.last = { revision, kvs: this.kvs('').toSorted((a, b) => (a.key < b.key ? -1 : 1)) };
    return revision;
  }

  put(key: string, value: string): number {
    const revision = this.change([key, value]);
    this.record.writes.push({ key, value, revision, began_ms: timeOf(revision) - 5, ended_ms: timeOf(revision) + 5 });
    return revision;
  }

  /** Adds a call to the history, after all earlier ones have ended. */
  call(input: Input, output: Output | null, made?: null): void {
    const { history } = this.record.keys;
    const called = 2 * history.length;
    history.push({
      id: history.length,
      client: 'c',
      input,
      called,
      answered: output && { at: called + 1, output },
      made,
    });
  }

  kvs(prefix: string) {
    return [...this.#state.keys.values()].filter(({ key }) => key.startsWith(prefix));
  }
}

export const readOfA: Input = { type: 'read', key: 'a', revision: 0, serializable: false };

/** Revision 2 is a put of the key `a`, and 4 is another, whose answer was lost. */
function callKeys(story: Story): void {
  const { keys } = story.record;
  story.change([`${keys.prefix}a`, 'first']);
  story.call({ type: 'put', key: 'a', value: 'first' }, { type: 'done', revision: 2 });
  story.change(['another key', '']);
  story.change([`${keys.prefix}a`, 'second']);
  story.call({ type: 'put', key: 'a', value: 'second' }, null);
  story.call({ type: 'delete', key: 'a' }, null);
  const first = { key: 'a', value: 'first', create: 2, mod: 2, version: 1 };
  story.call(readOfA, { type: 'kvs', revision: 4, kvs: [{ ...first, value: 'second', mod: 4, version: 2 }] });
  keys.local.push({ input: readOfA, output: { type: 'kvs', revision: 3, kvs: [first] } });
}

/** The revisions 5 to 7 are puts, and 8 is an undo to 5. */
function writeDocuments(story: Story): void {
  const { record } = story;
  story.put(DOCUMENT, 'old');
  record.recovered.push({ how: 'a restore', target: { revision: 5 }, kvs: story.kvs('') });
  story.put(DOCUMENT, 'new');
  record.recovered.push({ how: 'a restore', target: { time_ms: timeOf(6) + 500 }, kvs: story.kvs('') });
  story.put(OTHER_DOCUMENT, 'added');
  story.change([DOCUMENT, 'old'], [OTHER_DOCUMENT, null]);
  record.undos.push({ prefix: DOCUMENTS, to: 5, seen: 7, revisions: [8], after: 8 });
  const changes = record.changes.filter(({ key }) => key.startsWith(DOCUMENTS));
  record.watches.push({ watcher: 'documents', prefix: DOCUMENTS, after: 1, upTo: 8, changes, error: 'compacted' });
  record.archived = { after: 4, upTo: 8, changes: [...changes] };
  record.views.push({ holder: 'a view', prefix: DOCUMENTS, revision: 8, kvs: [{ key: DOCUMENT, value: 'old' }] });
  record.replicaCopies.push({ holder: 'a replica', prefix: DOCUMENTS, revision: 8, kvs: story.kvs(DOCUMENTS) });
}

/** A contender of the lock takes its place. Gives its fencing token. */
export const contend = (story: Story, who: string): number =>
  story.change([`${story.record.locks.prefix}${LOCK}/${who}`, '']);

export function raiseCounter(story: Story, who: string, token: number, count: number): void {
  const { locks } = story.record;
  const revision = story.change([locks.prefix + COUNTER, JSON.stringify({ who, token, count })]);
  locks.writes.push({ who, token, count, revision, key: `${LOCK}/${who}` });
}

export function enqueue(story: Story, item: string): void {
  story.change([`${story.record.queue.prefix}/${item}`, item]);
  story.record.queue.enqueued.push(item);
}

export function removeItem(story: Story, item: string): void {
  story.change([`${story.record.queue.prefix}/${item}`, null]);
}

/** It ends with `holder` in the lock, and the items `y` and `z` in the queue. */
function useRecipes(story: Story): void {
  story.change(['leased', '']);
  story.record.tenures.push({ holder: 'a', token: 5, began_ms: 1_000, ended_ms: 2_000 });
  story.record.tenures.push({ holder: 'b', token: 6, began_ms: 2_000, ended_ms: 3_000 });
  story.record.leases.push({ key: 'leased', promised_ms: timeOf(story.change(['leased', null])) });
  raiseCounter(story, 'holder', contend(story, 'holder'), 1);
  for (const item of ['x', 'y', 'z']) enqueue(story, item);
  removeItem(story, 'x');
  story.record.queue.dequeued.push('x');
}

function operate(record: RoundRecord): void {
  const span = { began_ms: 100_000, ended_ms: 102_000 };
  record.hashes.push({ member: 'n1', hash: '7' }, { member: 'n2', hash: '7' });
  record.replicaReads.push({ caller: 'a replica', error: '', isFollowing: false, ...span });
  record.quietCalls.push({ caller: 'quiet', error: 'etcdserver: request timed out', ...span });
  record.outages.push({ began_ms: 99_000, ended_ms: 105_000 });
  record.diagnoses.push({ health: 'down', verdict: 'no quorum', ...span });
  record.diagnoses.push({ health: 'healthy', verdict: 'healthy', began_ms: 98_500, ended_ms: 99_500 });
}

export function soundStory(): Story {
  const story = new Story();
  callKeys(story);
  writeDocuments(story);
  useRecipes(story);
  operate(story.record);
  return story;
}
