/** A typed local time is read in the zone that TZ names, or is refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { momentText } from '../../common/text/moments.js';
import { readMoment } from '../../server/config/spellings.js';

function readIn(zone: string, text: string): string {
  process.env['TZ'] = zone;
  return momentText(readMoment(text));
}

test('the name of a zone counts', () => {
  const meant = { 'Europe/Berlin': '12', ':US/Eastern': '18', GB: '13', NZ: '02', Japan: '05', UTC0: '14', '': '14' };
  for (const [zone, hour] of Object.entries(meant)) {
    assert.equal(readIn(zone, '2020-07-01 14:00'), `2020-07-01 ${hour}:00:00Z`, zone);
  }
});

test('with anything else in TZ, a time needs its own zone', () => {
  const rules = ['CET-1CEST,M3.5.0,M10.5.0/3', 'JST-9', 'GMT+3', '+03:00'];
  for (const zone of [...rules, 'Europe/Berln', '"Japan"', 'PST', ':/usr/share/zoneinfo/Europe/Berlin']) {
    assert.throws(() => readIn(zone, '2020-07-01 14:00'), /needs a time zone/, zone);
    assert.equal(readIn(zone, '2020-07-01 14:00Z'), '2020-07-01 14:00:00Z');
  }
});

test('an abbreviation with several meanings has that of the local zone', () => {
  for (const [zone, name, meant] of [
    ['America/Chicago', 'CST', '20:00'],
    ['America/Chicago', 'CDT', '19:00'],
    ['America/Mexico_City', 'CST', '20:00'],
    ['America/Havana', 'CST', '19:00'],
    ['Asia/Shanghai', 'CST', '06:00'],
    ['Asia/Taipei', 'CST', '06:00'],
    ['Asia/Kolkata', 'IST', '08:30'],
    ['Asia/Jerusalem', 'IST', '12:00'],
    ['Europe/Dublin', 'IST', '13:00'],
    ['America/Los_Angeles', 'PST', '22:00'],
    ['Asia/Manila', 'PST', '06:00'],
  ] as const) {
    assert.equal(readIn(zone, `Wed Jan  1 14:00:00 ${name} 2020`), `2020-01-01 ${meant}:00Z`, zone);
  }
  assert.throws(() => readIn('Asia/Singapore', 'Wed Jan  1 14:00:00 CST 2020'), /ambiguous time zone/);
});
