/** Well-formed requests of extreme shape over a large state, with the field names of the NATS API. */
import type { Chance } from '../../test-kit/testing/simulated/random.js';

export type Body = Readonly<Record<string, unknown>>;

export interface Shaped {
  readonly shape: string;
  readonly op: 'kv.range' | 'kv.put' | 'kv.delete' | 'kv.txn' | 'lease.timetolive' | 'lease.revoke';
  readonly body: Body;
  /** How many of it are sent at once. */
  readonly copies?: number;
}

export const LEASE = '77';
export const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));

/** Many small keys on one lease, large values, and long keys. */
export const regions = {
  's/': { count: 30_000, key_bytes: 0, value_bytes: 8 },
  'v/': { count: 40, key_bytes: 0, value_bytes: 700_000 },
  'k/': { count: 40, key_bytes: 500_000, value_bytes: 1 },
} as const;
export type Region = keyof typeof regions;

export const keyIn = (region: Region, n: number): string => `${region}${n}`.padEnd(regions[region].key_bytes, '.');
const whole = (region: Region): Body => ({ key: region, range_end: `${region[0]}0` });

/** `width` to the power of `depth` operations. */
const tree = (width: number, depth: number, leaf: () => Body): Body =>
  depth === 0 ? leaf() : { txn: { success: times(width, () => tree(width, depth - 1, leaf)) } };

export function shapesOf(chance: Chance): readonly (() => Shaped)[] {
  const region = (): Region => chance.pick(Object.keys(regions) as Region[]);
  const range = (of = region()): Body => ({
    ...whole(of),
    ...chance.pick<Body>([
      {},
      { limit: 1, sort_target: 'value' },
      { limit: 1, sort_target: 'mod' },
      { keys_only: true },
      { min_mod_revision: 2 },
    ]),
  });
  const compare = (): Body => ({
    ...whole(region()),
    result: 'not_equal',
    target: chance.pick(['version', 'mod', 'value', 'lease']),
  });
  const txn = (shape: string, body: Body, copies = 1): Shaped => ({ shape, op: 'kv.txn', body, copies });
  const put = { put: { key: 'x' } };
  let made = 0;
  return [
    () => txn('nested deletes', { success: [tree(12, 4, () => ({ delete: { key: 'none' } }))] }),
    () => txn('many long transactions', { success: [tree(16, 4, () => ({ txn: {} }))] }, 10),
    () => txn('nested deletes of a range', { success: [tree(10, 4, () => ({ delete: whole(region()) }))] }),
    () =>
      txn('nested puts and counts', {
        success: [
          tree(10, 4, () =>
            chance.happens(0.5)
              ? { put: { key: `n/${made++}` } }
              : { range: { key: 'n/', range_end: 'n0', count_only: true } },
          ),
        ],
      }),
    () => txn('nested reads of a large value', { success: [tree(10, 4, () => ({ range: { key: keyIn('v/', 1) } }))] }),
    () =>
      txn(
        'deep nesting',
        times(45, () => 0).reduce<Body>((inner) => ({ success: [{ txn: inner }] }), { success: [put] }),
      ),
    () =>
      txn('a write with wide ranges', { success: [put, ...times(chance.pick([3, 127]), () => ({ range: range() }))] }),
    () => txn('wide ranges', { success: times(chance.pick([3, 128]), () => ({ range: range() })) }),
    () => txn('wide comparisons', { compare: times(16, compare), success: chance.pick([[], [put]]) }),
    () => txn('many writes with a range', { success: [put, { range: range() }] }, 24),
    () =>
      txn(
        'kept values',
        {
          success: times(regions['v/'].count, (n) => ({
            put: { key: keyIn('v/', n), ignore_value: true, prev_kv: true },
          })),
        },
        2,
      ),
    () => ({ shape: 'many ranges', op: 'kv.range', body: range(), copies: 24 }),
    () => ({
      shape: 'many first pages',
      op: 'kv.range',
      body: { ...whole(chance.pick(['k/', 'v/'])), limit: 2 },
      copies: 300,
    }),
    () => ({ shape: 'many short ranges', op: 'kv.range', body: { ...whole('s/'), limit: 900 }, copies: 500 }),
    () => ({ shape: 'the keys of a lease', op: 'lease.timetolive', body: { id: LEASE, keys: true }, copies: 24 }),
  ];
}

/** These take the state apart, so they come last. */
export const deletions: readonly Shaped[] = [
  { shape: 'large values deleted', op: 'kv.delete', body: { ...whole('v/'), prev_kv: true } },
  { shape: 'a large lease revoked', op: 'lease.revoke', body: { id: LEASE } },
  { shape: 'long keys deleted', op: 'kv.delete', body: { ...whole('k/'), prev_kv: true } },
];
