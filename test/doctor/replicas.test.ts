/** How the doctor judges the replicas' responses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicaStatus } from '../../common/api/replica-status.js';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { examined } from './examined.js';
import { replicaStatus } from './replicas.js';

const judge = (...changes: Partial<ReplicaStatus>[]) =>
  diagnose({ ...examined({}), replicas: changes.map(replicaStatus) });

test('replicas that follow or make their first copy are listed as a fact, without a warning', () => {
  const { health, facts } = judge({ age_ms: 29_999 }, { name: 'new', state: 'copying', has_copy: false, age_ms: null });
  assert.equal(health, 'healthy');
  assert.ok(facts.includes('2 replicas responded; furthest behind: new, no copy yet'));
});

test('replicas with the same problem share one warning', () => {
  const cutOff = Array.from({ length: 9 }, () => ({ state: 'cutOff', age_ms: 60_000 }) as const);
  const { findings } = judge(
    { name: 'a', age_ms: 30_000 },
    { name: 'b', age_ms: null },
    { state: 'halted' },
    ...cutOff,
  );
  assert.deepEqual(
    findings.map(({ what }) => what),
    ['Replica shop is halted.', '9 replicas are cut off.', 'Replicas a and b are behind.'],
  );
});

test('the evidence says which reads a cut-off replica still serves', () => {
  const evidence = (changes: Partial<ReplicaStatus>): string =>
    judge({ state: 'cutOff', stale_reads_ms: 60_000, ...changes }).findings[0]?.evidence[0] ?? '';
  assert.match(evidence({ age_ms: 20_000 }), /heard 20 s ago, serves default reads for another 40 s$/);
  assert.match(evidence({ age_ms: 60_001 }), /only serializable/);
  assert.match(evidence({ age_ms: null }), /age unknown, serves only serializable/);
  assert.match(evidence({ serves_reads: false }), /no local reads/);
});

test('a copy that takes over 30 s is reported with its progress', () => {
  const copying = (elapsed_ms: number) =>
    judge({ state: 'copying', has_copy: false, new_copy: { keys: 40, keys_total: 100, elapsed_ms } }).findings;
  assert.deepEqual(copying(29_000), []);
  assert.equal(copying(45_000)[0]?.what, 'Replica shop is still copying.');
  assert.match(copying(45_000)[0]?.evidence[0] ?? '', /40 of 100 keys copied in 45 s/);
});

test('a doctor that may only reach replicas judges them, and says that it skipped the members', () => {
  const atSite = (...changes: Partial<ReplicaStatus>[]) =>
    diagnose({
      ...examined({}),
      answers: [],
      member_list: [],
      has_read: false,
      denied: ['publish to quorate.kv.range'],
      replicas: changes.map(replicaStatus),
    });
  assert.deepEqual([atSite({}).health, atSite({}).findings], ['healthy', []]);
  assert.match(atSite({}).verdict, /^Replica shop is connected to /);
  assert.match(atSite({}).facts.join(), /members were not checked/);
  assert.deepEqual(
    [atSite({ state: 'cutOff' }).health, atSite({ state: 'cutOff' }).verdict],
    ['warning', 'Replica shop is cut off.'],
  );
  assert.equal(atSite().findings[0]?.kind, 'missing-permission');
});
