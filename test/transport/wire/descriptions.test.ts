/** The descriptions match the fields on the wire, and help is readable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Schema, validate } from '@cfworker/json-schema';
import { QuorateError } from '../../../common/api/errors.js';
import { DRILLS } from '../../../common/api/inspection.js';
import { fromText } from '../../../common/base/bytes.js';
import type { Properties } from '../../../common/fields/message.js';
import { descriptions } from '../../../common/operations/descriptions/all.js';
import type { Phrases } from '../../../common/operations/descriptions/description.js';
import { allDeclarations } from '../../../common/operations/registry.js';
import { type Epoch, memberId } from '../../../common/raft-types.js';
import { helpText } from '../../../transport/client-api/help.js';
import type { Endpoint } from '../../../transport/subjects.js';
import { decodeRequest } from '../../../transport/wire/codec.js';
import { decodeDrill } from '../../../transport/wire/inspection.js';
import { requestProperties, requestSchema } from '../../../transport/wire/json-schema.js';

const names = Object.keys(descriptions) as Endpoint[];
const self = { member: { id: memberId(1n), name: 'n1' }, cluster_name: 'c', epoch: 1 as Epoch };

function help(question: string | Uint8Array): string {
  const text = helpText(self, typeof question === 'string' ? fromText(question) : question);
  return text instanceof QuorateError ? `error: ${text.message}` : text;
}

/** The compiler does not know the fields of inner maps, nor those that a response repeats in another unit. */
function assertSameFields(properties: Properties, phrases: Phrases, path: string, isRequest: boolean): void {
  assert.deepEqual(Object.keys(phrases).sort(), Object.keys(properties).sort(), path);
  for (const [name, phrase] of Object.entries(phrases)) {
    const inner = (properties[name]?.items ?? properties[name])?.properties;
    if (inner === undefined || (typeof phrase === 'string' && !isRequest)) continue;
    assertSameFields(inner, typeof phrase === 'string' ? {} : phrase[1], `${path} ${name}`, isRequest);
  }
}

test('each field has a phrase, and each phrase a field', () => {
  for (const name of names) assertSameFields(requestProperties(name), descriptions[name].request, name, true);
  for (const { name, response } of allDeclarations) {
    assertSameFields(response.properties, descriptions[name].response, `the response of ${name}`, false);
  }
});

test('the examples of drills are valid requests', () => {
  for (const drill of DRILLS) {
    const { example } = descriptions[`drill.${drill}`];
    assert.doesNotThrow(() => decodeDrill(drill, fromText(JSON.stringify(example))));
  }
});

test("discovery's schema of a transaction knows its inner fields, and allows null for them as a member does", () => {
  const isValid = (txn: object): boolean =>
    validate(txn, requestSchema('kv.txn') as Schema, { defaultDraft: '7' }).valid;
  const put = { key: 'a', value: null };
  const withNulls = {
    compare: [{ key: 'a', result: null }],
    success: [{ txn: { success: [{ put }], failure: null } }],
  };
  assert.doesNotThrow(() => decodeRequest('kv.txn', fromText(JSON.stringify(withNulls))));
  assert.equal(isValid(withNulls), true);
  assert.equal(isValid({ compare: [{ key: 'a', result: 'same' }] }), false);
  assert.equal(isValid({ success: [{ txn: { failure: [{ range: { key: 'a', limit: '1' } }] } }] }), false);
});

test('a lock or an election that is left with only a name says which fields would do', () => {
  const message = 'quorate: "holder" is required; it must be a name that only this process uses';
  const name = fromText('{"name":"report"}');
  assert.throws(() => decodeRequest('lock.unlock', name), { message, cause: /"key".*"name".*"holder"/ });
  assert.throws(() => decodeRequest('election.resign', name), { message, cause: /"leader".*"name".*"holder"/ });
});

test('the overview fits on one screen, and each help in the smallest message', () => {
  const lines = help('').split('\n');
  assert.ok(lines.length <= 24, `${lines.length} lines`);
  assert.deepEqual(
    lines.filter((line) => line.length > 80),
    [],
  );
  for (const name of [...names, 'auth']) {
    assert.ok(fromText(help(name)).length < 4_000, name);
    assert.doesNotMatch(help(name), /undefined|^error/, name);
  }
});

test('an example to paste reaches the right member, and gives up before `nats req` does', () => {
  assert.match(help('snapshot.read'), /nats req c\.member\.MEMBER-FROM-BEGIN\.snapshot\.read /);
  assert.match(help('maintenance.defragment'), /c\.member\.NAME\.maintenance\.defragment/);
  assert.match(help('lock.lock'), /"ttl":60\}' -H Quorate-Timeout-Ms:4000$/m);
  assert.doesNotMatch(help('lock.hold'), /Quorate-Timeout-Ms/);
});

test('help takes a name as people write it, and advises on a wrong one', () => {
  for (const name of ['c.kv.put', 'kv-put', '"kv.put"', ' KV.PUT\n']) assert.equal(help(name), help('kv.put'), name);
  for (const nothing of ['{}', ' ', 'help', Uint8Array.of(0xff)]) assert.equal(help(nothing), help(''));
  assert.match(help('lock.lock'), /^c\.lock\.lock with "holder": /m);
  assert.match(help('kv.txn'), /^ +mod_revision +integer /m);
  assert.match(help('lock'), /^lock\.unlock with holder +Releases/m);
  assert.match(help('get'), /^error: .*use c\.kv\.range$/);
  assert.ok(help('x'.repeat(100_000)).length < 200);
});
