/** What a drill does and when, and which log lines an inspection shows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDrill } from '../../../actors/inspector/drills.js';
import { lineReader } from '../../../actors/inspector/member-summary.js';
import type { HostFacts } from '../../../actors/shared/ports.js';
import type { Drill } from '../../../common/api/inspection.js';
import { limits } from '../../../common/limits.js';
import { manualClock } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';

test('a drill is announced, begins after the next frame, and ends in time; a refused one does nothing', async () => {
  const [REQUESTED, FOR_MS] = ['drill requested', 5_000];
  const delayed_ms = limits.inspection_frame_ms + 50 + FOR_MS;
  const cases: [Drill, early: string[], late: string[]][] = [
    ['pause', [REQUESTED, `peers drill ${delayed_ms}`], [`pause ${FOR_MS}`, 'drill ended']],
    ['isolate', [`isolate ${FOR_MS}`, REQUESTED, `peers drill ${FOR_MS}`], ['drill ended']],
    ['stop', [REQUESTED, 'peers drill 0'], ['node stop']],
    ['kill', [REQUESTED, 'peers drill 0'], ['inspections', 'kill']],
    ['start', ['start n2', REQUESTED], []],
    ['transfer', ['refused'], []],
    ['campaign', ['refused'], []],
  ];
  for (const [drill, early, late] of cases) {
    const seen: string[] = [];
    const note = (...words: unknown[]): void => void seen.push(words.join(' '));
    const write = (line: string): void => note(line);
    const faults = {
      pause: (for_ms: number) => note('pause', for_ms),
      isolate: (for_ms: number) => note('isolate', for_ms),
      kill: () => note('kill'),
      start: (member: string) => Promise.try(note, 'start', member),
    };
    const clock = manualClock();
    const ports = { drill: faults, clock, logger: { info: write, warn: write, error: write } };
    const actor = (id: string) => ({ send: (message: object) => note(id, ...(Object.values(message) as unknown[])) });
    const system = { get: (id: string) => (id === 'raft' ? undefined : actor(id)) };
    const order = { type: 'drill', drill, for_ms: FOR_MS, member: 'n2', answer: () => undefined } as const;
    await runDrill({ ports, system: system as never }, order, () => note('inspections')).catch(() => note('refused'));
    await clock.pass(limits.inspection_frame_ms);
    assert.deepEqual(seen.splice(0), early, drill);
    await clock.pass(2 * FOR_MS);
    assert.deepEqual(seen, late, drill);
  }
});

test('[safety] an inspection shows each recent line about the member once, and no field with a key or a client', () => {
  const fields = Object.entries({ term: '2', key: 'secret', client: 'ann' }).map(([name, value]) => ({ name, value }));
  const line = (at_ms: number, code = 'drill') => ({ at_ms, code, fields });
  const lines = [line(9_999), line(10_000), line(10_001, 'other'), line(10_002, 'slow-request')];
  const host = only<HostFacts>({ events: () => lines as never });
  const read = lineReader({ host, clock: { ...manualClock(), wall_ms: () => 20_000 } });
  assert.deepEqual(read(), [{ at_ms: 10_000, code: 'drill', fields: { term: '2' } }]);
  assert.deepEqual(read(), []);
  lines.push(...Array.from({ length: 40 }, (_, at) => line(30_000 + at)));
  const latest = read();
  assert.deepEqual([latest.length, latest.at(-1)?.at_ms, read()], [32, 30_039, []]);
});
