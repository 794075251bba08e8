/** Programs write, read and watch a few plain keys, directly and through a namespace. */
import type { Client, GetResponse, KeyValue, WatchEvent } from '../../../../client/index.js';
import { isCompacted } from '../../../../client/watch/watcher.js';
import { must } from '../../checks/failure.js';
import { type Change, type Stored, textOf } from '../key-history.js';
import { allOf, type Program, untilAborted } from '../program.js';
import type { Scene, Use } from '../scene.js';
import { Writes } from './writes.js';

export const DATA = 'data/';
const BUSY_NAMES = ['a', 'b'];
const NAMES = [...BUSY_NAMES, 'c', 'd', 'e'];

/** The program's client or a namespace of it, and the prefix that the keys have there. */
const drawAccess = ({ client, chance }: Program): { client: Client; prefix: string } =>
  chance.happens(0.5) ? { client, prefix: DATA } : { client: client.namespace(DATA), prefix: '' };

const lineOfStored = ({ key, value, mod }: Stored): string => `${key} ${value} ${mod}`;

const lineOfKv = (prefix: string, { key, value, modRevision }: KeyValue): string =>
  `${DATA}${textOf(key).slice(prefix.length)} ${textOf(value)} ${modRevision}`;

export function useKeys(scene: Scene): Use {
  const { keys, count, cluster } = scene;
  const writes = new Writes(scene, DATA);
  const nextValue = (): string => String(count('values'));
  /** Sends some writes without waiting for their responses. */
  const burst = async (program: Program): Promise<void> => {
    const { chance, link } = program;
    const { mishaps } = link.lanes.requests;
    const sent: { value: string; call: Promise<unknown> }[] = [];
    while (sent.length < 4) {
      const { client, prefix } = drawAccess(program);
      const value = nextValue();
      const put = writes.follow(value, client.kv.put(prefix + chance.pick(BUSY_NAMES), value, program.patience()));
      const call = put.then(({ header }) =>
        must(header.revision === writes.revisionOf(value), 'a write reports its revision', { value }),
      );
      sent.push({ value, call: program.tolerate('put', call).catch(cluster.fail) });
      if (chance.happens(0.5)) await program.sleep(chance.pick([1, 1, 30, 100]));
      if (program.misbehaves(0.05)) link.disconnect(chance.below(0, 50));
    }
    const succeeded = await Promise.all(sent.map(({ call }) => call));
    // NATS itself keeps the order of a connection, and loses only what is on its way when that breaks.
    if (cluster.members.length > 1 || link.lanes.requests.mishaps > mishaps) return;
    const revisions = sent.flatMap(({ value }, at) => (succeeded[at] ? (writes.revisionOf(value) ?? []) : []));
    const isInOrder = revisions.every((revision, at) => revision > (revisions[at - 1] ?? 0));
    count('in order');
    must(isInOrder, "a client's writes take effect in order", { program: program.name, revisions });
  };
  const judgeRead = (prefix: string, began: number, { header, kvs }: GetResponse): void => {
    const facts = { began, revision: header.revision, read: kvs.map((kv) => lineOfKv(prefix, kv)) };
    must(header.revision >= began, 'a read sees every write that was applied before it', facts);
    const expected = keys.below(DATA, header.revision).map(lineOfStored);
    must(facts.read.join() === expected.join(), 'a read shows the state of its revision', { ...facts, expected });
  };
  const readAndChange = async (program: Program): Promise<void> => {
    const { client, prefix } = drawAccess(program);
    const name = program.chance.pick(NAMES);
    const began = keys.revision;
    const read = await client.kv.get(prefix, { prefix: true, ...program.patience() });
    judgeRead(prefix, began, read);
    if (program.chance.happens(0.4)) return void (await client.kv.delete(prefix + name));
    const seen = keys.get(DATA + name, read.header.revision)?.mod ?? 0;
    const value = nextValue();
    const lease = program.chance.happens(0.2) ? (await program.session()).lease : 0n;
    const swap = client.text.compareAndSet(prefix + name, seen, value, { lease, ...program.patience() });
    const { succeeded, header } = await writes.follow(value, swap, (result) => result.succeeded);
    const found = keys.get(DATA + name, header.revision - Number(succeeded))?.mod ?? 0;
    must(succeeded === (found === seen), 'a value is set only if its key is unchanged', { value, seen, found });
    const stored = keys.get(DATA + name, header.revision);
    must(!succeeded || stored?.lease === lease, 'a put has the lease that it was given', { stored });
  };
  /** Puts several keys in one revision, in either branch of a nested transaction, and reads them all. */
  const putSeveral = async (program: Program): Promise<void> => {
    const { compare, op } = scene.quorate;
    const { client, prefix } = drawAccess(program);
    const [compared = '', ...others] = program.chance.shuffled(NAMES);
    const value = nextValue();
    const puts = others.map((name) => op.put(prefix + name, value));
    const nested = op.txn([compare.version(prefix + compared).greater(0)], puts, puts.slice(1));
    const began = keys.revision;
    const commit = client.kv
      .txn()
      .then(nested, op.get(prefix, { prefix: true }))
      .commit(program.patience());
    const { header, responses } = await writes.follow(value, commit);
    const expected = keys.get(DATA + compared, header.revision) === undefined ? others.slice(1) : others;
    const written = keys.below(DATA, header.revision).filter((stored) => stored.value === value);
    must(written.length === expected.length, 'a transaction takes the branch of its comparisons', { value, expected });
    judgeRead(prefix, began, responses[1] as GetResponse);
  };
  return {
    start(program) {
      program.loop('burst', 800, () => burst(program));
      program.loop('read and change', 600, () => allOf([readAndChange(program), readAndChange(program)]));
      program.loop('several', 1_500, () => putSeveral(program));
      program.loop('invalid value', 2_000, () => program.client.kv.put(`${DATA}a`, `not JSON ${nextValue()}`));
    },
  };
}

const lineOfChange = ({ key, revision, before, after }: Change, withPrevious: boolean): string =>
  `${key} ${after?.value ?? ''} ${revision}${withPrevious && before ? ` after ${lineOfStored(before)}` : ''}`;

const lineOfEvent = (prefix: string, { kv, prevKv }: WatchEvent): string =>
  `${lineOfKv(prefix, kv)}${prevKv ? ` after ${lineOfKv(prefix, prevKv)}` : ''}`;

export function useWatches(scene: Scene): Use {
  const { keys, count } = scene;
  /** Up to which revision each program has seen the changes. */
  const positions = new Map<Program, number>();
  const watch = async (program: Program, signal: AbortSignal): Promise<void> => {
    const { chance } = program;
    const { client, prefix } = drawAccess(program);
    const startRevision = Math.max(1, keys.revision - chance.below(0, 50));
    const start = chance.pick([{ startRevision }, { initialState: true }, {}]);
    positions.delete(program);
    const prevKv = chance.happens(0.5);
    const until = chance.pick([signal, program.lifetime]);
    const watcher = client.watch(prefix, { ...start, prefix: true, prevKv, signal: until });
    if (until !== signal) void untilAborted(signal).then(() => watcher.cancel());
    const changesIn = (after: number, upTo: number): Change[] =>
      keys.changesBelow(DATA).filter(({ revision }) => revision > after && revision <= upTo);
    const { revision: created } = await watcher.created;
    let position = 'startRevision' in start ? startRevision - 1 : created;
    let initial: string[] | undefined = 'initialState' in start ? [] : undefined;
    positions.set(program, position);
    for await (const { header, events, initial: isInitial } of watcher) {
      const told = events.map((event) => lineOfEvent(prefix, event));
      if (isInitial) {
        initial?.push(...told);
        continue;
      }
      const state = keys.below(DATA, position).map(lineOfStored);
      must(!initial || initial.join() === state.join(), 'a watch begins with the whole state', { initial, state });
      initial = undefined;
      // A compaction takes the pair that precedes its revision.
      const hasPrevious = ({ revision }: Change, at: number): boolean =>
        prevKv && (revision > scene.cluster.truth.model.now.compact_revision || events[at]?.prevKv !== undefined);
      const due = changesIn(position, header.revision);
      const expected = due.map((change, at) => lineOfChange(change, hasPrevious(change, at)));
      const facts = { program: program.name, position, upTo: header.revision, told, expected };
      must(told.join() === expected.join(), 'a watcher gets each event once, in order', facts);
      position = Math.max(position, header.revision);
      positions.set(program, position);
      const skipped = changesIn(position, watcher.revision);
      must(skipped.length === 0, "a watcher's revision is one to resume from", { position, at: watcher.revision });
      count('watched');
      if (program.misbehaves(0.05)) await program.sleep(1_500);
    }
  };
  return {
    start: (program) =>
      program.serve('watch', (signal) =>
        watch(program, signal).catch((error: unknown) => {
          if (!isCompacted(error)) throw error;
        }),
      ),
    owed() {
      const last = keys.changesBelow(DATA).at(-1)?.revision ?? 0;
      const behind = scene.programs.filter((program) => (positions.get(program) ?? 0) < last);
      return behind.length === 0 ? undefined : { last, behind: behind.map(({ name }) => name) };
    },
  };
}
