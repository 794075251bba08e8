/** Programs write, read and watch a few plain keys, directly and through a namespace. */
import type { Client, GetResponse, KeyValue } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import { type Change, type Stored, textOf } from '../key-history.js';
import { allOf, type Program } from '../program.js';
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
    const swap = client.text.compareAndSet(prefix + name, seen, value, program.patience());
    const { succeeded, header } = await writes.follow(value, swap, (result) => result.succeeded);
    const found = keys.get(DATA + name, header.revision - Number(succeeded))?.mod ?? 0;
    must(succeeded === (found === seen), 'a value is set only if its key is unchanged', { value, seen, found });
  };
  return {
    start(program) {
      program.loop('burst', 800, () => burst(program));
      program.loop('read and change', 600, () => allOf([readAndChange(program), readAndChange(program)]));
      program.loop('invalid value', 2_000, () => program.client.kv.put(`${DATA}a`, `not JSON ${nextValue()}`));
    },
  };
}

const lineOfChange = ({ key, revision, after }: Change): string => `${key} ${after?.value ?? ''} ${revision}`;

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
    const watcher = client.watch(prefix, { ...start, prefix: true, signal });
    const { revision: created } = await watcher.created;
    let position = 'startRevision' in start ? startRevision - 1 : created;
    let initial: string[] | undefined = 'initialState' in start ? [] : undefined;
    positions.set(program, position);
    for await (const { header, events, initial: isInitial } of watcher) {
      const told = events.map(({ kv }) => lineOfKv(prefix, kv));
      if (isInitial) {
        initial?.push(...told);
        continue;
      }
      const state = keys.below(DATA, position).map(lineOfStored);
      must(!initial || initial.join() === state.join(), 'a watch begins with the whole state', { initial, state });
      initial = undefined;
      const due = keys.changesBelow(DATA).filter(({ revision }) => revision > position && revision <= header.revision);
      const expected = due.map(lineOfChange);
      const facts = { program: program.name, position, upTo: header.revision, told, expected };
      must(told.join() === expected.join(), 'a watcher gets each event once, in order', facts);
      position = Math.max(position, header.revision);
      positions.set(program, position);
      count('watched');
      if (program.misbehaves(0.05)) await program.sleep(1_500);
    }
  };
  return {
    start: (program) => program.serve('watch', (signal) => watch(program, signal)),
    owed() {
      const last = keys.changesBelow(DATA).at(-1)?.revision ?? 0;
      const behind = scene.programs.filter((program) => (positions.get(program) ?? 0) < last);
      return behind.length === 0 ? undefined : { last, behind: behind.map(({ name }) => name) };
    },
  };
}
