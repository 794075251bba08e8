/** A typed local time means what it means to `date`. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { momentText } from '../../common/text/moments.js';
import { parseTypedMoment } from '../../server/config/local-time.js';

const BERLIN = 'CET-1CEST,M3.5.0,M10.5.0/3';
const BERLIN_FILE = '/usr/share/zoneinfo/Europe/Berlin';

function readIn(zone: string, text: string): string {
  process.env['TZ'] = zone;
  return momentText(parseTypedMoment(text, Date.parse('2021-01-01')));
}

test('a rule in TZ counts, with its summer time and its abbreviations', () => {
  assert.equal(readIn(BERLIN, '2020-07-01 14:00'), '2020-07-01 12:00:00Z');
  assert.equal(readIn(BERLIN, '2020-01-01 14:00'), '2020-01-01 13:00:00Z');
  assert.throws(() => readIn(BERLIN, '2020-10-25 02:30'), /ambiguous/);
  assert.equal(readIn('<+03>-3', '2020-07-01 14:00'), '2020-07-01 11:00:00Z');
  assert.equal(readIn('IST-5:30', 'Wed Jul  1 14:00:00 IST 2020'), '2020-07-01 08:30:00Z');
  assert.throws(() => readIn(BERLIN, 'Wed Jul  1 14:00:00 IST 2020'), /time zone/);
});

test('a path in TZ counts', { skip: !existsSync(BERLIN_FILE) && 'needs tzdata' }, () => {
  assert.equal(readIn(`:${BERLIN_FILE}`, '2020-07-01 14:00'), '2020-07-01 12:00:00Z');
});

test('a zone without its file is read by its name, and never as UTC', { skip: process.platform !== 'linux' }, (t) => {
  process.env['TZDIR'] = '/nonexistent';
  t.after(() => delete process.env['TZDIR']);
  const meant = { 'Europe/Berlin': '12', ':US/Eastern': '18', GB: '13', NZ: '02', Japan: '05', 'posix/Japan': '05' };
  for (const [zone, hour] of Object.entries(meant)) {
    assert.equal(readIn(zone, '2020-07-01 14:00'), `2020-07-01 ${hour}:00:00Z`, zone);
  }
  for (const zone of [
    '',
    ':UTC',
    'utc',
    '"UTC"',
    'UTC ',
    '""',
    ' ',
    '":UTC"',
    '"UTC0"',
    'Z',
    '+00:00',
    'Coordinated Universal Time',
    'GB',
    '/nonexistent/zoneinfo/UTC',
    'GMT0BST,M3.5.0/1,M10.5.0',
  ]) {
    assert.equal(readIn(zone, '2020-01-01 14:00'), '2020-01-01 14:00:00Z', zone);
  }
  for (const zone of ['Europe/Berln', 'Europe', '"Japan"', '"JST-9"', 'PST', '+03:00', ':/nonexistent', '/']) {
    assert.throws(() => readIn(zone, '2020-07-01 14:00'), /needs a time zone/, zone);
  }
  assert.equal(readIn('Europe/Berln', '2020-07-01 14:00Z'), '2020-07-01 14:00:00Z');
  assert.equal(readIn('Etc/UTC', '2020-07-01 14:00'), '2020-07-01 14:00:00Z');
});

test('without date, the name of a zone counts, but a rule does not', { skip: process.platform !== 'linux' }, (t) => {
  // Linux starts no program with a variable of this size.
  process.env['TOO_LARGE'] = 'x'.repeat(4 * 2 ** 20);
  t.after(() => delete process.env['TOO_LARGE']);
  assert.equal(readIn('Japan', '2020-07-01 14:00'), '2020-07-01 05:00:00Z');
  assert.equal(readIn('JST-9', '2020-07-01 14:00'), '2020-07-01 05:00:00Z');
  assert.equal(readIn('UTC0', '2020-07-01 14:00'), '2020-07-01 14:00:00Z');
  assert.throws(() => readIn(BERLIN, '2020-07-01 14:00'), /needs a time zone/);
});
