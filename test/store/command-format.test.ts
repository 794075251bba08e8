/**
 * The stored form of every command: its bytes in the log, its request record (digest and result), and the state's hash
 * after it. Members of different versions must agree on all three.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeCommand } from '../../common/formats/codec.js';
import type { Author, CommandBody } from '../../common/operations/commands.js';
import { userBy } from '../../common/api/principal.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { numberKey, requestsPrefix } from '../../store/rows/keys.js';
import { memoryStore } from '../support/memory-store.js';
import {
  ALL,
  compact,
  compare,
  deleteRequest,
  Driver,
  plain,
  put,
  putRequest,
  rangeRequest,
  remove,
  txn,
  txnRequest,
} from './kv-steps.js';

const LARGE_ID = 2n ** 62n + 5n;
const grant = (id: bigint, ttl_ms: number): CommandBody => ({ type: 'lease.grant', id, ttl_ms });
const revoke = (id: bigint, expired: boolean): CommandBody => ({ type: 'lease.revoke', id, expired });
const granted = { key: Uint8Array.of(0x68), range_end: Uint8Array.of(0xff) };
const sorted = { range_end: ALL, limit: 2, sort_order: 'descend', sort_target: 'mod', min_mod_revision: 2 } as const;

/** Applied in this order, each on the state that those before it leave. New cases go at the end. */
const cases: Readonly<Record<string, CommandBody>> = {
  put: put('a', '1'),
  'put with the previous pair': put('a', '', { prev_kv: true }),
  'put that keeps value and lease': put('a', '', { prev_kv: true, ignore_value: true, ignore_lease: true }),
  'put that fails': put('b', '1', { lease: 9n }),
  grant: grant(7n, 5_000),
  'grant with large numbers': grant(LARGE_ID, 2 ** 33),
  'grant that fails': grant(7n, 6_000),
  'put with a lease': put('b', '2', { lease: LARGE_ID }),
  'put with a TTL': put('c', '3', { lease: -8n, ttl_ms: 4_000 }),
  txn: txn(
    [compare('a', 'version', 'greater', { version: 1 }), compare('b', 'lease', 'equal', { lease: LARGE_ID })],
    [
      { put: putRequest('d', '4') },
      { range: rangeRequest('a', sorted) },
      { range: rangeRequest('a', { range_end: 'z', keys_only: true, serializable: true }) },
      { range: rangeRequest('a', { range_end: 'z', count_only: true, revision: 3 }) },
      { txn: txnRequest([compare('a', 'value', 'not_equal', { value: 'x' })], [{ delete: deleteRequest('a') }]) },
    ],
    [{ delete: deleteRequest('b') }],
  ),
  'txn whose comparison fails': txn([compare('z', 'create', 'less')], [], [{ range: rangeRequest('b') }]),
  'txn with a TTL': txn([], [{ txn: txnRequest([], [{ put: putRequest('e', '5', { lease: 9n, ttl_ms: 3_000 }) }]) }]),
  checkpoint: { type: 'lease.checkpoint', leases: [7n, 1n].map((id) => ({ id, remaining_ms: 1_250 })) },
  delete: remove('d'),
  'delete with the previous pairs': remove('b', { range_end: 'd', prev_kv: true }),
  'put of a long value': put('f', 'x'.repeat(4_031)),
  'put whose result is just recorded': put('f', 'x'.repeat(4_032), { prev_kv: true }),
  'delete whose result is just too large': remove('f', { prev_kv: true }),
  compact: compact(4),
  'compact that fails': compact(2 ** 40),
  revoke: revoke(9n, false),
  expiry: revoke(-8n, true),
  'revoke that fails': revoke(9n, false),
  'refused put': put('g', '6'),
  'user add': { type: 'auth.useradd', name: 'root', hash: 'first', no_password: false },
  'user add without a password': { type: 'auth.useradd', name: 'ü', hash: '', no_password: true },
  'user add that fails': { type: 'auth.useradd', name: 'root', hash: 'again', no_password: false },
  'new password': { type: 'auth.userchangepassword', name: 'root', hash: 'second' },
  'role add': { type: 'auth.roleadd', name: 'r' },
  'grant of a permission': { type: 'auth.rolegrantpermission', role: 'r', access: 'write', ...granted },
  'grant of a role': { type: 'auth.usergrantrole', name: 'ü', role: 'r' },
  'grant of root': { type: 'auth.usergrantrole', name: 'root', role: 'root' },
  enable: { type: 'auth.enable' },
  'put by nobody': put('h', '7'),
  'put by a certificate': put('h', '7'),
  'denied put by a NATS user': put('h', '7'),
  'revoke by the member': revoke(7n, true),
  'revoke of a permission by root': { type: 'auth.rolerevokepermission', role: 'r', ...granted },
  'revoke of a role by root': { type: 'auth.userrevokerole', name: 'ü', role: 'r' },
  'role delete by root': { type: 'auth.roledelete', role: 'r' },
  'user delete by root': { type: 'auth.userdelete', name: 'ü' },
  'disable by root': { type: 'auth.disable' },
  timeline: { type: 'timeline.begin', id: 2 ** 47 + 5 },
};

/** By the end of a case's name. */
const principals: Readonly<Record<string, Author>> = {
  'a certificate': userBy('certificate', 'ü'),
  'a NATS user': userBy('nats', 'ü'),
  'the member': { type: 'member' },
  root: { type: 'user', name: 'root', proof: 'password', password_revision: 4, index: 0 },
};

const hex = (bytes: Uint8Array = new Uint8Array()): string =>
  bytes.length > 2_000
    ? `sha256 ${createHash('sha256').update(bytes).digest('hex')}`
    : Buffer.from(bytes).toString('hex');

test('every command is stored as released builds store it', async (t) => {
  const factory = new MemoryEngineFactory();
  const opened = t.mock.method(factory, 'open');
  const store = await memoryStore(factory);
  const engine = await opened.mock.calls[0]?.result;
  const driver = new Driver(store);
  const stored: Record<string, unknown> = {};
  for (const [name, operation] of Object.entries(cases)) {
    const request = { client: Uint8Array.of(1, 2, 3), number: driver.index + 1, since: 0 };
    // Only the leader proposes checkpoints and timelines, and without a request id.
    const id = name === 'checkpoint' || name === 'timeline' ? {} : { request };
    const principal = principals[name.split(' by ')[1] ?? ''];
    await driver.run({
      operation,
      ...id,
      ...(principal && { principal }),
      ...(name === 'refused put' && { refused: 'NoSpace' }),
    });
    const entry = driver.entries.at(-1);
    assert.ok(entry?.kind === 'command' && engine !== undefined);
    assert.deepEqual(plain(decodeCommand(entry.data).operation), plain(operation), name);
    const [record] = await engine.getMany([numberKey(requestsPrefix, entry.index)]);
    stored[name] = { command: hex(entry.data), record: hex(record), hash: (await store.hashState()).hash };
  }
  await store.close();
  const released = readFileSync(new URL('../../../test/formats/commands.json', import.meta.url), 'utf8');
  assert.deepEqual(stored, JSON.parse(released));
});
