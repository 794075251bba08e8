/** Programs fill and empty a queue and a priority queue. Both stay short, so that consumers meet at the same items. */
import type { CallOptions, WaitOptions } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import { type Change, type Stored, textOf } from '../key-history.js';
import { allOf, isInDoubt, type Program } from '../program.js';
import type { Scene, Use } from '../scene.js';
import { Writes } from './writes.js';

interface AnyQueue {
  enqueue(value: string, priority: number, options: CallOptions): Promise<void>;
  dequeue(options: WaitOptions): Promise<Uint8Array>;
}

export const useQueue = (scene: Scene): Use =>
  useAnyQueue(scene, 'queue', [0], ({ client }) => {
    const queue = scene.quorate.createQueue(client, 'queue');
    return { ...queue, enqueue: (value, _priority, options) => queue.enqueue(value, options) };
  });

export const usePriorityQueue = (scene: Scene): Use =>
  useAnyQueue(scene, 'priorities', [2, 2, 2, 10], ({ client }) =>
    scene.quorate.createPriorityQueue(client, 'priorities'),
  );

/** An item's value begins with its priority. */
const comesBefore = (a: Stored, b: Stored): boolean => (parseInt(a.value) - parseInt(b.value) || a.mod - b.mod) < 0;

function useAnyQueue(scene: Scene, name: string, priorities: number[], open: (program: Program) => AnyQueue): Use {
  const { keys, count } = scene;
  const writes = new Writes(scene, `${name}/`);
  const removals = new Map<string, Change>();
  /** Producers wait while the queue is this long. A priority uses its keys again only after it has run empty. */
  const itemsMax = scene.cluster.world.chance.pick([1, 1, 2, 4]);
  const delivered = new Set<string>();
  /** The calls that are under way, or have ended in doubt. Each may have removed one item. */
  let unknown = 0;
  keys.onChange(`${name}/`, (change) => {
    const { before, after, revision } = change;
    if (before === undefined) return;
    must(after === undefined, 'an item is never overwritten', { before, after });
    removals.set(before.value, change);
    must(removals.size <= delivered.size + unknown, 'no item is lost', { item: before.value, revision });
  });
  keys.onChange('priorities/', ({ after }) => {
    const passed = keys
      .below('priorities/')
      .filter((other) => after && other.key > after.key && comesBefore(other, after));
    must(passed.length === 0, 'an item gets its place behind the older ones', { after, passed });
  });
  // Some consumers get their read of a new item only after another has taken it, and the producers have gone on.
  keys.onChange(`${name}/`, ({ after }) => {
    if (after === undefined) return;
    for (const program of scene.programs.filter((each) => each.misbehaves(0.2)))
      program.link.lanes.responses.stall(program.chance.below(50, 300));
  });
  const consume = async (program: Program, queue: AnyQueue, signal: AbortSignal): Promise<void> => {
    const began = keys.revision;
    unknown++;
    const item = await queue.dequeue(program.patience(signal)).then(textOf, (error: unknown) => {
      if (!isInDoubt(error)) unknown--;
      throw error;
    });
    unknown--;
    program.note(`dequeues ${item}`);
    count(name);
    const { before: stored, revision = 0 } = removals.get(item) ?? {};
    must(stored !== undefined && !delivered.has(item), 'one consumer', { program: program.name, item });
    delivered.add(item);
    const passed = keys.below(`${name}/`, revision).filter((other) => other.mod <= began && comesBefore(other, stored));
    must(passed.length === 0, 'items leave a queue in order', { item, passed });
  };
  return {
    start(program) {
      const queue = open(program);
      const enqueue = (): Promise<void> => {
        const priority = program.chance.pick(priorities);
        const item = `${priority} item ${count('items')}`;
        return writes.follow(item, queue.enqueue(item, priority, program.patience()));
      };
      program.loop(`${name} enqueue`, 300, async () => {
        while (scene.phase === 'faults' && keys.below(`${name}/`).length >= itemsMax) await program.sleep(50);
        // Calls that take turns in peace would leave their timers in a program that lives to the end.
        if (scene.phase === 'peace') return allOf([enqueue(), enqueue(), enqueue(), enqueue()]);
        await (program.chance.happens(0.3) ? allOf([enqueue(), enqueue()]) : enqueue());
      });
      program.serve(`${name} dequeue`, async (signal) => {
        while (!signal.aborted) {
          await consume(program, queue, signal);
          if (program.misbehaves(0.3)) await program.sleep(600, signal);
        }
      });
    },
    owed: () => (keys.below(`${name}/`).length === 0 ? undefined : { left: keys.below(`${name}/`) }),
    judge: () => must(removals.size <= delivered.size + unknown, 'no item is lost', { name, unknown }),
  };
}
