/** A node's log under `quorate up`: kept in a file of bounded size, with important lines on the terminal. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { NodeLog } from '../../cli/up/node-logs.js';
import { temporaryDirectory } from '../support/directories.js';

let directory = '';
let shown: string[] = [];
const show = (text: string) => void shown.push(text);

beforeEach(() => {
  directory = temporaryDirectory();
  shown = [];
});

const line = (level: string, msg: string, facts: object = {}) =>
  JSON.stringify({ level, time: '2026-01-01T00:00:00.000Z', name: 'n1', ...facts, msg });

test('all of it is in the file; warnings and last words are shown until the node serves, errors always', () => {
  const file = join(directory, 'logs', 'n1.log');
  const log = new NodeLog('n1', file, false, new Set(), show);
  const begin = [
    line('info', 'role', { from: 'follower' }),
    line('warn', 'in any words', { code: 'cluster-exists' }),
    line('warn', 'the data directory is in memory', { directory: '/tmp/x', times: 2 }),
    'quorate serve: --name is missing',
    'ready: node n1, cluster quorate',
  ];
  for (const text of begin) log.line(text);
  log.served();
  const later = [line('warn', 'no leader is heard'), line('error', 'the node has ended', { error: 'disk full' })];
  for (const text of later) log.line(text);
  assert.deepEqual(shown, [
    'n1 | warning: the data directory is in memory (directory: /tmp/x, times: 2)\n',
    'n1 | quorate serve: --name is missing\n',
    'n1 | error: the node has ended (error: disk full)\n',
  ]);
  assert.equal(readFileSync(file, 'utf8'), `${[...begin, ...later].join('\n')}\n`);
});

test('where the logs were asked for on the terminal, every line is there as it was written', () => {
  const log = new NodeLog('n1', join(directory, 'n1.log'), true, new Set(), show);
  const lines = [line('info', 'role'), 'ready: node n1, cluster quorate'];
  for (const text of lines) log.line(text);
  assert.deepEqual(
    shown,
    lines.map((text) => `n1 | ${text}\n`),
  );
});

test('a full file is rotated, also one that was full at the start, and the one before it is kept', () => {
  const file = join(directory, 'n1.log');
  writeFileSync(file, 'from an earlier start\n');
  const log = new NodeLog('n1', file, false, new Set(), show, 20);
  for (const text of ['äöü 1234567890', 'äöü 0987654321', 'last']) log.line(`{"msg":"${text}"}`);
  assert.equal(readFileSync(file, 'utf8'), '{"msg":"last"}\n');
  assert.equal(readFileSync(`${file}.1`, 'utf8'), '{"msg":"äöü 0987654321"}\n');
});

test('what cannot be kept is shown', () => {
  const file = join(directory, 'logs', 'n1.log');
  const log = new NodeLog('n1', file, false, new Set(), show);
  rmSync(join(directory, 'logs'), { recursive: true });
  log.line(line('info', 'role'));
  assert.deepEqual(shown, [`n1 | ${line('info', 'role')}\n`]);
});

test('a warning that several nodes have in common is shown once, an error of each', () => {
  const warned = new Set<string>();
  for (const name of ['n1', 'n2']) {
    const log = new NodeLog(name, join(directory, `${name}.log`), false, warned, show);
    log.line(line('warn', 'the data directory is in memory'));
    log.line(line('error', 'the node has ended'));
  }
  assert.deepEqual(shown, [
    'n1 | warning: the data directory is in memory\n',
    'n1 | error: the node has ended\n',
    'n2 | error: the node has ended\n',
  ]);
});
