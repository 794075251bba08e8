/** The doctor recognises a log line by its code, never by its text. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { topicOf } from '../../common/log-codes.js';
import { diagnose } from '../../doctor/rules/diagnose.js';
import { examined } from './examined.js';

const line = (code: string, text: string, details = '') => ({
  age_ms: 5_000,
  code,
  member: '',
  text,
  details,
  advice: '',
});

test('a log line leads to a finding by its code', () => {
  const kindsFor = (warning: ReturnType<typeof line>): string[] => {
    const missing = { down: ['n3'], peers: { n3: { silent_ms: 9_000 } }, top: { disconnected: ['n3'] } };
    return diagnose(examined({ ...missing, reports: { n1: { warnings: [warning] } } })).findings.map(
      ({ kind }) => kind,
    );
  };
  const kinds = { 'name-claimed': ['emptied-member'], 'peer-refused': ['refused-peer'], 'disk-slow': [] };
  for (const [code, kind] of Object.entries(kinds)) {
    assert.deepEqual(kindsFor({ ...line(code, 'any text'), member: 'n3' }), [...kind, 'silent-member'], code);
  }
  assert.deepEqual(kindsFor({ ...line('name-claimed', 'any text'), member: 'n2' }), ['silent-member']);
});

test('a warning about a temporary problem is hidden once the cluster serves again', () => {
  const warnings = [line('leader-lost', 'new'), line('other', 'NATS server exited')];
  const { logged } = diagnose(examined({ reports: { n1: { warnings } } }));
  assert.deepEqual(logged, ['n1 logged 5 s ago: NATS server exited']);
});

test("a line's topic is its subcode, the code that it ends, or its own code", () => {
  assert.equal(topicOf({ code: 'catching-up', fields: { subcode: 'fetching-snapshot' } }), 'fetching-snapshot');
  assert.equal(topicOf({ code: 'recovered', fields: { ends: 'quota-full' } }), 'quota-full');
  assert.equal(topicOf({ code: 'recovered' }), 'recovered');
});
