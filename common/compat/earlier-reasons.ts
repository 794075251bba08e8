/** Finds the reason in a line that 0.11.0 or an earlier version has logged or saved. It has only the words of `why`. */
import type { Reason } from '../reasons.js';

const WORDS: readonly (readonly [RegExp, Reason])[] = [
  [/disk took/, 'disk-stalled'],
  [/was paused/, 'paused'],
  [/is stopping/, 'stop'],
  [/move-leader/, 'move'],
  [/is being removed/, 'removal'],
  [/a drill/, 'drill'],
  [/behind in applying/, 'slow-apply'],
  [/connection to NATS/, 'nats-lost'],
  [/from a quorum/, 'quorum-lost'],
  [/followers stored/, 'followers-slow'],
  [/has no store/, 'store-lost'],
  [/connection closed/, 'connection-closed'],
  [/no message from/, 'leader-silent'],
  [/asked a successor/, 'handover'],
  [/newer term without/, 'deposed'],
  [/newer term/, 'newer-term'],
];

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000 };

type Fields = Readonly<Record<string, string>>;

/** The fields of a line with this code, with those that today's members add. */
export function withReason(code: string, fields: Fields): Fields {
  if (!code.startsWith('leader-') || 'reason' in fields) return fields;
  const { why = '' } = fields;
  const reason = WORDS.find(([words]) => words.test(why))?.[1];
  if (reason === undefined) return fields;
  const [, count, unit = ''] = / for ([\d.]+) (ms|s|min|h)$/.exec(why) ?? [];
  if (count === undefined) return { ...fields, reason };
  const length = reason === 'paused' ? 'stalled_ms' : 'silent_ms';
  return { ...fields, reason, [length]: String(Number(count) * (UNITS_MS[unit] ?? 0)) };
}
