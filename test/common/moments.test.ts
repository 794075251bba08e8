/** Times as people type them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { momentText, parseMoment } from '../../common/text/moments.js';

process.env['TZ'] = 'Europe/Berlin';
const now_ms = Date.parse('2026-12-25T15:00:00Z');

test('a time is understood, and its printed form means the same moment', () => {
  for (const [text, meant] of Object.entries({
    now: '2026-12-25 15:00:00Z',
    '14:05': '2026-12-25 13:05:00Z',
    '14:05Z': '2026-12-25 14:05:00Z',
    '2pm': '2026-12-25 13:00:00Z',
    '12:30 AM UTC': '2026-12-25 00:30:00Z',
    '01:00 +13:00': '2026-12-25 12:00:00Z',
    '9:00 America/New_York': '2026-12-25 14:00:00Z',
    '1h30m ago': '2026-12-25 13:30:00Z',
    'an hour ago': '2026-12-25 14:00:00Z',
    'yesterday at 14:05': '2026-12-24 13:05:00Z',
    '2026-07-01': '2026-06-30 22:00:00Z',
    '2026-12-25T14:05:11.25099+0530': '2026-12-25 08:35:11.250Z',
    '@1700000000.5': '2023-11-14 22:13:20.500Z',
  })) {
    assert.equal(momentText(parseMoment(text, now_ms)), meant, text);
    assert.equal(parseMoment(meant, now_ms), parseMoment(text, now_ms));
  }
});

test('a time that names no moment, or two, is refused', () => {
  for (const [text, message] of Object.entries({
    '': /not a time/,
    '1405': /not a time/,
    '2h': /"2h ago"/,
    '1M ago': /M may be months/,
    '1h 2 M ago': /M may be months/,
    '2 months ago': /unknown unit/,
    '03/04': /ambiguous/,
    '14:05 CST': /time zone/,
    '14:05 Mars/Base': /time zone/,
    '17:00': /future.*"yesterday 17:00"/,
    '24:00': /does not exist/,
    '2026-02-29': /does not exist/,
    '2026-03-29 02:30': /skipped/,
    '2026-10-25 02:30': /00:30:00Z" or "2026-10-25 01:30:00Z/,
    '99999w ago': /before 1970/,
  })) {
    assert.throws(() => parseMoment(text, now_ms), { message }, text);
  }
});
