/**
 * The owner of one partition. It watches the partition's queue, and gives a turn (turn.ts) to each instance that has a
 * letter or a timer that is due. It keeps nothing of the others, and knows only the time of the earliest timer.
 */
import { concatBytes, NUL } from '../../../common/base/bytes.js';
import { isForeign } from '../../connection/errors.js';
import type { Bytes, KeyValue } from '../../types.js';
import { Alarm } from '../alarm.js';
import { batchSizes } from '../../scope/batch-sizes.js';
import { REPEAT_PAUSE_MS } from '../locks/guard.js';
import { textOf } from '../reads.js';
import { firstEvent } from '../wait-for-event.js';
import { queuedIn } from './records.js';
import { type Ownership, takeTurn } from './turn.js';

/** Rejects when the scope ends. `queue` is the prefix of the partition's keys. */
export async function own(ownership: Ownership, queue: string): Promise<void> {
  const { chart, scope, report } = ownership;
  const alarm = new Alarm(scope);
  /** Each instance's last turn, while that has not ended. */
  const turns = new Map<string, Promise<void>>();
  /** The instances whose last turn has not begun, and so will see whatever has come. */
  const waiting = new Set<string>();
  const queuedAt = ({ key }: KeyValue) => queuedIn(chart.name, textOf(key)) ?? [];
  const readPage = (from: Bytes, end: string) =>
    scope.get(from, { rangeEnd: queue + end, keysOnly: true, limit: batchSizes.owner_page_keys });

  /** Resolves when the instance has had a turn that began after this call. Never rejects. */
  function giveTurn({ id, due_ms }: { id: string; due_ms?: number }): Promise<void> {
    const earlier = turns.get(id) ?? Promise.resolve();
    if (waiting.has(id) && due_ms === undefined) return earlier;
    waiting.add(id);
    const turn = earlier.then(async () => {
      waiting.delete(id);
      const needsMore = await takeTurn(ownership, id, due_ms).catch(async (error: unknown) => {
        // A failure such as a full store concerns only this instance, which tries again.
        if (!scope.signal.aborted && !isForeign(error)) report(error, id);
        await scope.pause(REPEAT_PAUSE_MS, 'background').catch(() => undefined);
        return true;
      });
      if (turns.get(id) === turn) turns.delete(id);
      if (needsMore && !scope.signal.aborted) void giveTurn({ id });
    });
    turns.set(id, turn);
    return turn;
  }

  async function followLetters(): Promise<never> {
    for (;;) {
      let page = await readPage(`${queue}inbox/`, 'inbox0');
      const puts = { prefix: true, startRevision: page.header.revision + 1, filters: ['nodelete'] } as const;
      // A timer may have been set while nothing was watching.
      alarm.set(0);
      for (;;) {
        await Promise.all(page.kvs.flatMap(queuedAt).map(giveTurn));
        if (!page.more) break;
        page = await readPage(concatBytes([page.kvs.at(-1)?.key ?? NUL, NUL]), 'inbox0');
      }
      await firstEvent(scope, queue, puts, ({ kv }) => {
        const [queued] = [kv].flatMap(queuedAt);
        if (queued?.due_ms !== undefined) alarm.set(queued.due_ms);
        else if (queued !== undefined) void giveTurn(queued);
        // Letters that come faster than their turns end are left in the store, and read from there.
        return turns.size > batchSizes.owner_page_keys;
      });
    }
  }

  async function fireTimers(): Promise<never> {
    for (;;) {
      const now_ms = await alarm.ring();
      // The colon follows the digits.
      const timers = (await readPage(`${queue}timer/0`, 'timer/:')).kvs.flatMap(queuedAt);
      await Promise.all(timers.filter(({ due_ms = Infinity }) => due_ms <= now_ms).map(giveTurn));
      alarm.set(timers[0]?.due_ms ?? Infinity);
    }
  }

  await Promise.all([followLetters(), fireTimers()]).finally(() => Promise.all(turns.values()));
}
