/** Programs read and write three keys with `transact`, at each isolation level, beside plain writers. */
import type { Isolation, Stm } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import { textOf } from '../key-history.js';
import { isInDoubt, Mistake, type Program } from '../program.js';
import type { Scene, Use } from '../scene.js';
import { Writes } from './writes.js';

const KEYS = ['stm/a', 'stm/b', 'stm/c'];
const LEVELS: readonly Isolation[] = ['serializableSnapshot', 'serializable', 'repeatableReads', 'readCommitted'];

/** One run of a transaction's function. */
interface Run {
  readonly isolation: Isolation;
  /** The store's revision when the call began, and when this run had read its first key. */
  readonly began: number;
  readonly firstRead: number;
  readonly reads: ReadonlyMap<string, string>;
}

export function useTransact(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const writes = new Writes(scene, 'stm/');
  /** By the value that each writes. */
  const runs = new Map<string, Run>();
  const wereAt = (revision: number, { reads }: Run): boolean =>
    [...reads].every(([key, value]) => (keys.get(key, revision)?.value ?? '') === value);
  keys.onChange('stm/', ({ before, after, revision }) => {
    const run = runs.get(after?.value ?? '');
    if (run === undefined || run.isolation === 'readCommitted') return;
    const facts = { revision, isolation: run.isolation, reads: [...run.reads] };
    must(wereAt(revision - 1, run), 'a transaction commits only if what it has read is unchanged', facts);
    const isOverwritten = run.isolation === 'serializableSnapshot' && (before?.mod ?? 0) > run.firstRead;
    must(!isOverwritten, 'a snapshot transaction overwrites nothing newer than its reads', facts);
  });
  const round = async (program: Program): Promise<void> => {
    const { chance } = program;
    const isolation = chance.pick([...LEVELS, 'serializableSnapshot', 'serializableSnapshot'] as const);
    const [first = '', second = '', third = ''] = chance.shuffled(KEYS);
    const began = keys.revision;
    const values: string[] = [];
    const apply = program.judging(async (stm: Stm) => {
      // An earlier run has lost.
      for (const value of values) writes.refuse(value);
      const reads = new Map([[first, textOf(await stm.get(first))]]);
      const run = { isolation, began, firstRead: keys.revision, reads };
      await program.sleep(program.misbehaves(0.5) ? 150 : 10);
      reads.set(second, textOf(await stm.get(second)));
      const isOfOneRevision = keys.firstRevision(began, (revision) => wereAt(revision, run)) !== undefined;
      must(isOfOneRevision || !isolation.startsWith('serializable'), 'a transaction reads one revision', {
        began,
        reads: [...reads],
      });
      const value = `run ${count('runs')}`;
      runs.set(value, run);
      values.push(value);
      for (const key of chance.pick([[first], [third], [first, third]])) stm.put(key, value);
      if (program.misbehaves(0.05)) throw new Mistake('the function fails');
      return value;
    });
    const options = { isolation, prefetch: chance.pick([[], [first], KEYS]), ...program.patience() };
    const { result, response } = await quorate.transact(program.client, apply, options).catch((error: unknown) => {
      if (!isInDoubt(error)) for (const value of values) writes.refuse(value);
      throw error;
    });
    const isLast = result === values.at(-1) && writes.revisionOf(result) === response.header.revision;
    must(isLast, 'a transaction returns the result of the run that has committed', { result });
    count('transact');
  };
  return {
    start(program) {
      program.loop('transact', 300, () => round(program));
      program.loop('plain writer', 800, () =>
        program.client.kv.put(program.chance.pick(KEYS), `plain ${count('runs')}`),
      );
    },
  };
}
