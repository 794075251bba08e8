/** The counting of traffic, its bounds, and the rankings that `top` makes of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sourceOf, TrafficCounter } from '../../actors/shared/services/traffic-counter.js';
import { originOf } from '../../common/api/origin.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { fromText } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import { mergeTraffic } from '../../common/traffic/top.js';
import { readOrigins, writeOrigins } from '../../transport/wire/origins.js';

function counting() {
  const time = { ms: 0 };
  const counter = new TrafficCounter({ now_ms: () => time.ms });
  const read = (client: string, key: string, bytes = 0): void => {
    const weight = counter.sample(bytes);
    if (weight === 0) return;
    const load = counter.loadOf(sourceOf({ origin: originOf(client), principal: ANONYMOUS }, { key: fromText(key) }));
    load.reads += weight;
    load.bytes_out += weight * bytes;
  };
  return { time, counter, read, top: () => mergeTraffic([{ member: 'n1', traffic: counter.report(null) }]) };
}

test('light traffic is exact, parts by team, and is forgotten', () => {
  const { time, read, top } = counting();
  for (let at = 0; at < 400; at++) read('a', `/teams/a/jobs/${at % 10}/state`);
  for (let at = 0; at < 8; at++) read('b', `/teams/b/${at}`);
  time.ms = 8_000;
  assert.deepEqual(
    top().prefixes.map(({ prefix, client, reads }) => `${prefix} ${client} ${reads}`),
    ['/teams/a/jobs/ a 50', '/teams/b/ b 1'],
  );
  assert.equal(top().estimated, false);
  time.ms = 10_000;
  assert.deepEqual(top().clients, []);
});

test('a flood of prefixes and connections keeps its sums in a bounded table, and hides no huge answer', () => {
  const { counter, read, top } = counting();
  for (let at = 0; at < 50_000; at++) {
    read('spreader', `/a/${at}/key`);
    read(`script|10.0.0.7:${at}`, '/b/key');
  }
  read('lister', '/c/key', 50e6);
  assert.ok(counter.report(null).flows.length <= limits.traffic_flows_reported_max);
  const { clients, estimated } = top();
  assert.ok(estimated);
  assert.deepEqual(clients.map(({ client, prefix }) => `${prefix} ${client}`).sort(), [
    '/a/ spreader',
    '/b/ script at 10.0.0.7 (many connections)',
    '/c/ lister',
  ]);
  for (const { reads } of clients.slice(0, 2)) assert.ok(Math.abs(reads - 50_000) < 10_000, String(reads));
  assert.equal(clients[2]?.bytes_out, 50e6);
});

test('names stay text, and keys without a directory count up to their number', () => {
  const { read, top } = counting();
  read('\x1b[2J', 'grüße\n17');
  assert.deepEqual(
    top().clients.map(({ client, prefix }) => [client, prefix]),
    [['\\x1b[2J', 'grüße\\x0a']],
  );
});

test('a header names the client of each request, or the sender where it has no space', () => {
  const requests = Array.from({ length: 100 }, (_, at) => ({ origin: at === 1 ? undefined : `|c${at}|` }));
  const read = (header: string) => [0, 1, 2, 99].map(readOrigins(header, 'sender')).join();
  assert.equal(read(writeOrigins(requests, 1e6)), '|c0|,sender,|c2|,sender');
  assert.equal(writeOrigins(requests, 0), '');
  assert.equal(read('9!,x'), 'sender,sender,sender,sender');
});
