/** Checks the calls of `callers/keys.ts` against the model of the store. */
import { isDeepStrictEqual } from 'node:util';
import { checkHistory, type Recorded } from '../../../simulation/checks/checker.js';
import {
  changeKeys,
  emptyState,
  type Input,
  isRead,
  type KeyChange,
  type Output,
  sameOutput,
  type State,
  step,
} from '../../../simulation/checks/model.js';
import { COUNTER_KEYS } from '../callers/keys.js';
import type { Change, RoundRecord } from '../record.js';

const STUCK_CALLS_SHOWN = 8;

export function checkLinearizable(record: RoundRecord): string[] {
  const wrong: string[] = [];
  const history = withLastRead(record);
  const explained = explainUnanswered(history, ownChanges(record), wrong);
  const numbers = new OwnRevisions(record);
  // The search passes over each call that it may leave out, at each step.
  const relevant = explained.filter(
    ({ input, answered, made }) => answered !== null || (!isRead(input) && made !== null),
  );
  const verdict = checkHistory(relevant.map((call) => numbers.call(call)));
  if (verdict.ok) wrong.push(...checkRecordedChanges(record), ...checkLocalReads(record, numbers));
  else {
    wrong.push(...staleReads(history));
    const stuck = verdict.stuck.slice(0, STUCK_CALLS_SHOWN).map(({ id }) => JSON.stringify(history[id]));
    wrong.push([`${verdict.reason}; ${verdict.explained} of ${relevant.length} explained, then:`, ...stuck].join('\n'));
  }
  return [...wrong, ...checkCounters(record)];
}

/** The search only says where it got stuck. This names the most common cause. */
function staleReads(history: readonly Recorded[]): string[] {
  const answers = history.map((call) => ({ client: call.client, at: call.answered?.at ?? 0, shown: newestIn(call) }));
  for (const { client, input, called, answered } of history) {
    if (answered?.output.type !== 'kvs') continue;
    const { revision } = answered.output;
    const missed = answers.find(({ at, shown }) => at < called && shown > revision);
    if (missed === undefined) continue;
    const read = `${client} got revision ${revision} for ${JSON.stringify(input)}`;
    return [`a stale read: ${read}, after ${missed.client} had seen revision ${missed.shown}`];
  }
  return [];
}

/** The revision of the newest change that the call has made or read, or 0. */
function newestIn(call: Recorded): number {
  const output = call.answered?.output;
  const read = output?.type === 'kvs' ? output.kvs.map(({ mod }) => mod) : [];
  return Math.max(madeRevision(call) ?? 0, ...read);
}

/** The history as if the store had had no other keys, for a checker that is not ours. */
export function historyAlone(record: RoundRecord): Recorded[] {
  const numbers = new OwnRevisions(record);
  return withLastRead(record).map((call) => numbers.call(call));
}

/** The changes of the callers' keys, without the prefix. */
function ownChanges({ changes, last, keys: { prefix } }: RoundRecord): Change[] {
  return changes
    .filter(({ key, revision }) => key.startsWith(prefix) && revision <= last.revision)
    .map((change) => ({ ...change, key: change.key.slice(prefix.length) }));
}

function lastKvs({ last, keys: { prefix } }: RoundRecord) {
  return last.kvs
    .filter(({ key }) => key.startsWith(prefix))
    .map((kv) => ({ ...kv, key: kv.key.slice(prefix.length) }));
}

function withLastRead(record: RoundRecord): Recorded[] {
  const { history } = record.keys;
  const output: Output = { type: 'kvs', revision: record.last.revision, kvs: lastKvs(record) };
  const lastRead: Recorded = {
    id: history.length,
    client: 'the last read',
    input: { type: 'read', key: null, revision: 0, serializable: false },
    called: Number.MAX_SAFE_INTEGER - 1,
    answered: { at: Number.MAX_SAFE_INTEGER, output },
  };
  return [...history, lastRead];
}

/** The model raises its revision by one for each change. So the revisions that changed other keys are not counted. */
class OwnRevisions {
  /** For each revision of the round, the model's revision after it. */
  readonly #reached = new Map<number, number>();
  readonly #own: ReadonlySet<number>;
  readonly #first: number;

  constructor(record: RoundRecord) {
    this.#own = new Set(ownChanges(record).map(({ revision }) => revision));
    this.#first = record.first.revision;
    let reached = 1;
    for (let revision = this.#first + 1; revision <= record.last.revision; revision++) {
      if (this.#own.has(revision)) reached++;
      this.#reached.set(revision, reached);
    }
  }

  call(call: Recorded): Recorded {
    const { input, answered, made } = call;
    const changes = madeRevision(call) !== undefined;
    return {
      ...call,
      input: this.input(input),
      answered: answered && { at: answered.at, output: this.output(answered.output, changes) },
      made: typeof made === 'number' ? this.#ofChange(made) : made,
    };
  }

  input(input: Input): Input {
    return input.type === 'swap' ? { ...input, expected: this.#ofChange(input.expected) } : input;
  }

  output(output: Output, changes = false): Output {
    if (output.type === 'error') return output;
    const revision = changes ? this.#ofChange(output.revision) : this.#ofHeader(output.revision);
    if (!('kvs' in output)) return { ...output, revision };
    const kvs = output.kvs.map((kv) => ({ ...kv, create: this.#ofChange(kv.create), mod: this.#ofChange(kv.mod) }));
    return { ...output, revision, kvs };
  }

  /** A revision that never was becomes negative, so that the model matches it nowhere. */
  #ofHeader(revision: number): number {
    return revision <= this.#first ? 1 : (this.#reached.get(revision) ?? -revision);
  }

  #ofChange(revision: number): number {
    if (revision === 0) return 0;
    return this.#own.has(revision) ? this.#ofHeader(revision) : -revision;
  }
}

/** The revision that an answer says its call made. */
function madeRevision({ input, answered }: Recorded): number | undefined {
  if (answered === null || answered.output.type === 'error') return undefined;
  const { output } = answered;
  const changed =
    input.type === 'put' ||
    input.type === 'putBoth' ||
    (output.type === 'deleted' && output.count > 0) ||
    (output.type === 'swapped' && output.succeeded);
  return changed ? output.revision : undefined;
}

/**
 * Each put that no caller was told of must be the work of one unanswered call. An unanswered call that made no such
 * change never happened. Which call made a deletion is left to the search.
 */
function explainUnanswered(history: readonly Recorded[], changes: readonly Change[], wrong: string[]): Recorded[] {
  const reported = new Set(history.map(madeRevision));
  const unreported = changes.filter(({ revision }) => !reported.has(revision));
  const byValue = new Map<string, Recorded>();
  for (const call of history) {
    if (call.answered === null && 'value' in call.input) byValue.set(call.input.value, call);
  }
  const made = new Map<Recorded, number>();
  for (const { revision, kv } of unreported) {
    if (kv === null) continue;
    const call = byValue.get(kv.value);
    if (call === undefined) wrong.push(`nobody asked for revision ${revision}: ${JSON.stringify(kv)}`);
    else if ((made.get(call) ?? revision) !== revision) wrong.push(`made twice: ${JSON.stringify(call)}`);
    else if (call.made === null)
      wrong.push(`made at revision ${revision}, and said not to be: ${JSON.stringify(call)}`);
    else made.set(call, revision);
  }
  const deleted = new Set(unreported.filter(({ kv }) => kv === null).map(({ key }) => key));
  return history.map((call) => {
    const mayHaveDeleted = call.input.type === 'delete' && deleted.has(call.input.key);
    return call.answered !== null || mayHaveDeleted ? call : { ...call, made: made.get(call) ?? null };
  });
}

function changesByRevision(record: RoundRecord): ReadonlyMap<number, readonly KeyChange[]> {
  const byRevision = new Map<number, KeyChange[]>();
  for (const { revision, key, kv } of ownChanges(record)) {
    byRevision.set(revision, [...(byRevision.get(revision) ?? []), [key, kv?.value ?? null]]);
  }
  return byRevision;
}

/** What a call changes if it succeeds. */
function changesOf(input: Input): KeyChange[] {
  if (input.type === 'put' || input.type === 'swap') return [[input.key, input.value]];
  if (input.type === 'putBoth') return input.keys.map((key) => [key, input.value]);
  return input.type === 'delete' ? [[input.key, null]] : [];
}

/** The recorded changes come from a member's watch, so they are trusted only if they match the acknowledged calls. */
function checkRecordedChanges(record: RoundRecord): string[] {
  const byRevision = changesByRevision(record);
  return record.keys.history.flatMap((call) => {
    const revision = madeRevision(call);
    if (revision === undefined) return [];
    const recorded = byRevision.get(revision) ?? [];
    if (isDeepStrictEqual(recorded, changesOf(call.input))) return [];
    return [
      `revision ${revision} has the changes ${JSON.stringify(recorded)}, but was made by ${JSON.stringify(call)}`,
    ];
  });
}

/**
 * The model's states by revision, from the recorded changes. The order that the search finds would not do: it may
 * swap two deletions whose calls got no answer.
 */
function recordedStates(record: RoundRecord): ReadonlyMap<number, State> {
  let state = emptyState;
  const states = new Map([[state.revision, state]]);
  for (const changes of changesByRevision(record).values()) {
    state = changeKeys(state, changes);
    states.set(state.revision, state);
  }
  return states;
}

/** A member or a replica that is behind answers with what once was, never with what never was. */
function checkLocalReads(record: RoundRecord, numbers: OwnRevisions): string[] {
  const states = recordedStates(record);
  return record.keys.local.flatMap((read) => {
    const output = numbers.output(read.output);
    const state = output.type === 'kvs' ? states.get(output.revision) : undefined;
    if (state !== undefined && sameOutput(step(state, read.input).output, output)) return [];
    return [`a serializable read answered what never was: ${JSON.stringify(read)}`];
  });
}

function checkCounters(record: RoundRecord): string[] {
  return lastKvs(record)
    .filter(({ key, value, version }) => COUNTER_KEYS.includes(key) && Number.parseInt(value, 10) !== version)
    .map(({ key, value, version }) => `${key} is "${value}" at version ${version}`);
}
