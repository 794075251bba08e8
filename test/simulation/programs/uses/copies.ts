/** Programs keep live copies: a view of the plain keys, and a configuration. */
import type { Config, View, ViewChange } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import type { Stored } from '../key-history.js';
import { Mistake, type Program, untilAborted } from '../program.js';
import type { Scene, Use } from '../scene.js';
import { DATA } from './keys.js';
import { Writes } from './writes.js';

const isValid = ({ value }: Stored): boolean => /^\d+$/.test(value);

const linesOf = (entries: Iterable<readonly [string, unknown]>): string =>
  Array.from(entries, ([key, value]) => `${key} ${String(value)}`)
    .sort()
    .join();

export function useViews(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const views = new Map<Program, View<unknown>>();
  const validAt = (revision: number): string =>
    linesOf(
      keys
        .below(DATA, revision)
        .filter(isValid)
        .map(({ key, value }) => [key, value]),
    );
  const judge = (view: View<unknown>, least: number): void => {
    const facts = { revision: view.revision, least, has: linesOf(view), expected: validAt(view.revision) };
    must(view.revision >= least, 'a view has reached what it says, and never goes back', facts);
    must(facts.has === facts.expected, 'a copy holds the state of one revision', facts);
    const invalid = keys.below(DATA, view.revision).filter((stored) => !isValid(stored));
    const isListed = invalid.length === view.invalid.size && invalid.every(({ key }) => view.invalid.has(key));
    must(isListed, 'a view lists its invalid values', { revision: view.revision, invalid });
    count('viewed');
  };
  const follow = async (program: Program, signal: AbortSignal): Promise<void> => {
    let least = keys.revision;
    const until = program.chance.pick([signal, program.lifetime]);
    const options = { as: 'json', signal: until, onListenerError: () => undefined } as const;
    // Between the first read and the read that confirms the view.
    if (program.misbehaves(0.5))
      program.process.reachAfter(program.chance.below(0, 15), () => program.link.lanes.responses.stall(400));
    const view = await quorate.openView(program.client, DATA, options);
    if (until !== signal) void untilAborted(signal).then(() => view.close());
    program.lasting(signal, view.failed).catch(scene.cluster.fail);
    const replayed = new Map(view);
    const onChange = (changes: readonly ViewChange<unknown>[]): void => {
      judge(view, least);
      least = view.revision;
      for (const change of changes) {
        must(change.previous === replayed.get(change.key), 'a view reports each of its changes', { key: change.key });
        if (change.type === 'put') replayed.set(change.key, change.value);
        else replayed.delete(change.key);
      }
      must(linesOf(replayed) === linesOf(view), 'a view reports each of its changes', { revision: view.revision });
      if (program.misbehaves(0.1)) throw new Mistake('the listener fails');
    };
    view.onChange(program.judging(onChange));
    views.set(program, view);
    judge(view, least);
    while (!signal.aborted) {
      const { revision } = keys;
      if (await program.tolerate('reached', view.reached(revision, program.patience()))) judge(view, revision);
      await program.sleep(1_000);
    }
  };
  return {
    start: (program) => program.serve('view', (signal) => follow(program, signal)),
    owed() {
      const isCurrent = (view?: View<unknown>) => view?.stale === false && linesOf(view) === validAt(keys.revision);
      const behind = scene.programs.filter((program) => !isCurrent(views.get(program)));
      return behind.length === 0 ? undefined : { behind: behind.map(({ name }) => name) };
    },
  };
}

function validate(value: unknown): number {
  if (typeof value !== 'number') throw new Mistake('not a number');
  return value;
}

export function useConfig(scene: Scene): Use {
  const { keys, quorate, count } = scene;
  const writes = new Writes(scene, 'config');
  const configs = new Map<Program, Config<number>>();
  const follow = async (program: Program, signal: AbortSignal): Promise<void> => {
    let last = 0;
    const onChange = (value: number): void => {
      const revision = writes.revisionOf(String(value)) ?? 0;
      must(revision > last, 'a configuration only moves on, to valid values', { program: program.name, value, last });
      last = revision;
      count('config');
    };

    const options = { initial: 0, signal, onChange: program.judging(onChange), onRejected: () => undefined };
    const config = await quorate.openConfig(program.client, 'config', validate, options).catch((error: unknown) => {
      // The stored value is invalid, and the key's history has no valid one.
      if ((error as Error).message.includes('is not usable')) return undefined;
      throw error;
    });
    if (config === undefined) {
      await program.tolerate('repair', program.client.kv.delete('config'));
      return follow(program, signal);
    }
    const isWritten = config.revision === 0 || writes.revisionOf(String(config.current)) === config.revision;
    must(isWritten, 'a configuration begins with a value that was written', { program: program.name });
    configs.set(program, config);
    await untilAborted(signal);
    configs.delete(program);
  };
  const change = async (program: Program): Promise<unknown> => {
    const value = count('values');
    if (program.misbehaves(0.2)) return program.client.kv.put('config', `"invalid ${value}"`);
    if (program.misbehaves(0.1)) return program.client.kv.delete('config');
    const config = configs.get(program);
    if (config === undefined) throw new Mistake('the configuration is not open yet');
    const { revision } = await writes.follow(String(value), config.save(value, program.patience()));
    const facts = { program: program.name, saved: revision, current: config.current, revision: config.revision };
    const isCurrent = config.revision >= revision && writes.revisionOf(String(config.current)) === config.revision;
    return must(isCurrent, 'a configuration that was saved is in effect', facts);
  };
  return {
    start(program) {
      program.serve('config', (signal) => follow(program, signal));
      program.loop('save', 800, () => change(program));
    },
    owed() {
      const stored = keys.get('config');
      if (stored === undefined || !isValid(stored)) return undefined;
      const behind = scene.programs.filter((program) => configs.get(program)?.revision !== stored.mod);
      return behind.length === 0 ? undefined : { behind: behind.map(({ name }) => name) };
    },
  };
}
