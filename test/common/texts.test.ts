/** Texts that are read from people and from earlier versions, or shown to people. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { textOfFile } from '../../common/base/file-text.js';
import { isSlipOf, nearest } from '../../common/base/suggestions.js';
import { withReason } from '../../common/compat/earlier-reasons.js';
import { DEPARTURES, isReason, reasonOfKind } from '../../common/reasons.js';
import { flagIn, redacted } from '../../common/text/secrets.js';

test('an error keeps no password that has slipped into another value', () => {
  for (const text of [
    'nats://<app:p@ss>@h:4222 and tls://<token>@g',
    'nats://u:<1S3CRET>',
    'nats://u.x:<S3CRET>,nats://v:<portal>',
    'nats://h:4222,nats://g:4222/ or nats://host:port',
    'invalid argument "--user=root:<S3:CRET>" for "-w", or --dest-user=app:<S3CRET>',
    '--user=root is missing',
    '--password=<S3CRET> {nats-token:<S3CRET> --token=<S3CRET>',
    '"info nats-token <S3CRET>", "info nats-password <S3CRET>"',
    '--nats-password needs a value',
  ]) {
    assert.equal(redacted(text.replace(/[<>]/g, '')), text.replace(/<.*?>/g, '***'));
  }
});

test('an unknown flag is shown without its value', () => {
  const words = ['--pasword=a=b', '--password:a', '--password a\nb', '-pS3CRET', '-uroot:a', '-prev-kv', '--prefx'];
  assert.deepEqual(words.map(flagIn), ['--pasword', '--password', '--password', '-p', '-u', '-prev-kv', '--prefx']);
});

test('a longer name may have more slips', () => {
  for (const [typed, name, isSlip] of [
    ['DATA_DIR', 'data-dir', true],
    ['d.a t', 'dat', true],
    ['cat', 'dat', false],
    ['nmae', 'name', true],
    ['nope', 'name', false],
    ['clustrnam', 'cluster-name', false],
    ['initalclustr', 'initial-cluster', true],
    ['initaladvertispeerurl', 'initial-advertise-peer-urls', false],
  ] as const) {
    assert.equal(isSlipOf(typed, name), isSlip, typed);
  }
  const names = ['limit', 'lease'];
  assert.deepEqual([nearest('limited', names), nearest('limitedd', names)], [['limit'], []]);
});

test('a file is UTF-8, or UTF-16 by its mark, with any line ends', () => {
  const text = '\ufeffé\r\nb\rc';
  for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
    assert.equal(textOfFile(bytes), 'é\nb\nc');
});

test('a line of 0.11.0 gets its reason and its length of time, and other lines stay', () => {
  for (const [why, added] of [
    ['this member was paused for 1.5 s', { reason: 'paused', stalled_ms: '1500' }],
    ['no message from the leader for 900 ms', { reason: 'leader-silent', silent_ms: '900' }],
    ['no message from the leader for 2 min', { reason: 'leader-silent', silent_ms: '120000' }],
    ['this member was paused for 1 h', { reason: 'paused', stalled_ms: '3600000' }],
    ['who knows', {}],
  ] as const) {
    assert.deepEqual(withReason('leader-lost', { why }), { why, ...added });
    assert.deepEqual(withReason('slow-request', { why }), { why });
    assert.deepEqual(withReason('leader-lost', { why, reason: 'drill' }), { why, reason: 'drill' });
  }
});

test('a report without a reason stands for the most general reason of its kind', () => {
  assert.equal(
    DEPARTURES.map(reasonOfKind).join(' '),
    'newer-term handover connection-closed disk-stalled paused nats-lost quorum-lost leader-silent',
  );
  assert.deepEqual(['stop', 'of a later version', 'constructor'].map(isReason), [true, false, false]);
});
