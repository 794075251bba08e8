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
  readonly lease: bigint;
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
    if (run === undefined) return;
    must(after?.lease === run.lease, 'a put has the lease that it was given', { after });
    if (run.isolation === 'readCommitted') return;
    const facts = { revision, isolation: run.isolation, reads: [...run.reads] };
    must(wereAt(revision - 1, run), 'a transaction commits only if what it has read is unchanged', facts);
    const isOverwritten = run.isolation === 'serializableSnapshot' && (before?.mod ?? 0) > run.firstRead;
    must(!isOverwritten, 'a snapshot transaction overwrites nothing newer than its reads', facts);
  });
  const round = async (program: Program): Promise<void> => {
    const { chance } = program;
    const isolation = chance.pick([...LEVELS, 'serializableSnapshot', 'serializableSnapshot'] as const);
    const [first = '', second = '', third = ''] = chance.shuffled(KEYS);
    const written = chance.pick([[first], [third], [first, third], []]);
    const lease = chance.happens(0.1) ? (await program.session()).lease : 0n;
    const began = keys.revision;
    const values: string[] = [];
    const apply = program.judging(async (stm: Stm) => {
      // An earlier run has lost.
      for (const value of values) writes.refuse(value);
      const reads = new Map([[first, textOf(await stm.get(first))]]);
      const run = { isolation, began, firstRead: keys.revision, reads, lease };
      await program.sleep(program.misbehaves(0.5) ? 150 : 10);
      reads.set(second, textOf(await stm.get(second)));
      const isRepeated = isolation === 'readCommitted' || textOf(await stm.get(first)) === reads.get(first);
      must(isRepeated, 'a transaction reads the same value again', { isolation, first });
      const isOfOneRevision = keys.firstRevision(began, (revision) => wereAt(revision, run)) !== undefined;
      must(isOfOneRevision || !isolation.startsWith('serializable'), 'a transaction reads one revision', {
        began,
        reads: [...reads],
      });
      const value = `run ${count('runs')}`;
      runs.set(value, run);
      values.push(value);
      for (const key of written) {
        stm.put(key, value, { lease });
        must(textOf(await stm.get(key)) === value, 'a transaction reads its own writes', { key, value });
      }
      if (program.misbehaves(0.05)) throw new Mistake('the function fails');
      return value;
    });
    const options = { isolation, prefetch: chance.pick([[], [first], KEYS]), ...program.patience() };
    const { result, response } = await quorate.transact(program.client, apply, options).catch((error: unknown) => {
      if (!isInDoubt(error)) for (const value of values) writes.refuse(value);
      throw error;
    });
    const { revision } = response.header;
    const isCommitted =
      written.length > 0
        ? writes.revisionOf(result) === revision
        : isolation === 'readCommitted' || wereAt(revision, runs.get(result) as Run);
    must(result === values.at(-1) && isCommitted, 'a transaction returns the result of the run that has committed', {
      result,
    });
    count('transact');
  };
  /** A key that is deleted and put again has an earlier version again. */
  const write = async ({ client, chance }: Program): Promise<void> => {
    const key = chance.pick(KEYS);
    if (chance.happens(0.6)) await client.kv.delete(key);
    if (chance.happens(0.7)) await client.kv.put(key, `plain ${count('runs')}`);
  };
  return {
    start(program) {
      program.loop('transact', 300, () => round(program));
      program.loop('plain writer', 600, () => write(program));
    },
  };
}
