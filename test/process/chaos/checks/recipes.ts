/** Checks leases, the lock and the queue. */
import type { WatchEvent } from '../../../../client/index.js';
import { fromText } from '../../../../common/base/bytes.js';
import { momentText } from '../../../../common/text/moments.js';
import { COUNTER, judgeFencing } from '../../support/fencing-judge.js';
import type { Change, RoundRecord } from '../record.js';

/** A deletion is seen only after it has happened, so a slow machine cannot make it look early. */
export function checkLeases({ leases, changes }: RoundRecord): string[] {
  const deletions = new Map(changes.filter(({ kv }) => kv === null).map((change) => [change.key, change]));
  return leases.flatMap(({ key, promised_ms }) => {
    const deletion = deletions.get(key);
    if (deletion === undefined || deletion.seen_ms >= promised_ms) return [];
    const gone = `${key} was gone at ${momentText(deletion.seen_ms)} (revision ${deletion.revision})`;
    return [`${gone}, but its lease was promised until ${momentText(promised_ms)}`];
  });
}

export function checkLock({ locks, changes }: RoundRecord): readonly string[] {
  const eventOf = ({ key, kv, revision }: Change): WatchEvent => ({
    type: kv === null ? 'delete' : 'put',
    cause: 'user',
    kv: {
      key: fromText(key.slice(locks.prefix.length)),
      value: fromText(kv?.value ?? ''),
      createRevision: kv?.create ?? 0,
      modRevision: revision,
      version: kv?.version ?? 0,
      lease: 0n,
    },
  });
  const events = changes.filter(({ key }) => key.startsWith(locks.prefix)).map(eventOf);
  return judgeFencing(events, COUNTER, locks.writes);
}

/** A response that came too late allows nothing. */
export function checkTenures({ tenures }: RoundRecord): string[] {
  const real = tenures.filter(({ began_ms, ended_ms }) => began_ms < ended_ms);
  return real.flatMap((later, at) =>
    real
      .slice(0, at)
      .filter(({ holder }) => holder !== later.holder)
      .filter(({ ended_ms, token }) => ended_ms > later.began_ms || token >= later.token)
      .map(
        ({ holder, token, ended_ms }) =>
          `${later.holder} led under ${later.token} from ${momentText(later.began_ms)}, ` +
          `and ${holder} under ${token} until ${momentText(ended_ms)}`,
      ),
  );
}

export function checkQueue({ queue, changes }: RoundRecord): string[] {
  const wrong: string[] = [];
  /** The items by key, oldest first. */
  const waiting = new Map<string, string>();
  const stored = new Set<string>();
  const removed = new Set<string>();
  for (const { key, kv, revision } of changes.filter((change) => change.key.startsWith(`${queue.prefix}/`))) {
    if (kv !== null) {
      if (stored.has(kv.value)) wrong.push(`${kv.value} was stored again at revision ${revision}`);
      stored.add(kv.value);
      waiting.set(key, kv.value);
      continue;
    }
    const [oldest] = waiting.keys();
    if (key !== oldest) wrong.push(`${key} was taken before ${oldest}, at revision ${revision}`);
    removed.add(waiting.get(key) ?? '');
    waiting.delete(key);
  }
  for (const item of queue.enqueued) {
    if (!stored.has(item)) wrong.push(`${item} was enqueued, and never stored`);
  }
  for (const item of queue.dequeued) {
    if (!removed.has(item)) wrong.push(`${item} was dequeued twice, or never removed`);
    removed.delete(item);
  }
  if (removed.size > queue.doubtful) {
    wrong.push(`no consumer got ${[...removed].join(', ')}, and only ${queue.doubtful} calls were left in doubt`);
  }
  return wrong;
}
