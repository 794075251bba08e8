/** Declared methods with nested messages and enumerations, on messages of etcd's Auth service. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { field } from '../../../common/fields/field.js';
import { message } from '../../../common/fields/message.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { messageReader, toMessage } from '../../../transport/etcd-api/services/declared-methods.js';
import { bytesOf, plain } from '../../store/kv-steps.js';

const permission = { type: field.oneOf(['read', 'write', 'read_write']), key: field.bytes, range_end: field.bytes };
const naming = { names: { permType: 'type' } };
const grantType = messageType('etcdserverpb.AuthRoleGrantPermissionRequest');
const grant = message('grant', { name: field.text, perm: field.optionalMap('perm', permission) });

function read(given: object): unknown {
  const decoded = grantType.decode(grantType.encode(given).finish());
  return plain(
    grant.readRequest(
      messageReader(grantType, grant.properties, naming)({ ...grantType.toObject(decoded, { defaults: true }) }),
    ),
  );
}

test('a nested message and its enumeration are read, and an absent one is null', () => {
  assert.deepEqual(read({ name: 'r', perm: { permType: 2, key: bytesOf('a') } }), {
    name: 'r',
    perm: { type: 'read_write', key: 'a', range_end: '' },
  });
  assert.deepEqual(read({ name: 'r' }), { name: 'r', perm: null });
});

test('a number that the enumeration lacks is refused, and not read as its default', () => {
  assert.throws(() => read({ perm: { permType: 7 } }), /permType is invalid; it must be one of read, write/);
});

test('a nested field that is not declared is found before any call', () => {
  const partial = message('grant', { name: field.text, perm: field.map('perm', { type: permission.type }) });
  assert.throws(() => messageReader(grantType, partial.properties, naming), /authpb.Permission.key/);
});

test('the words of a response become the numbers of the enumeration', () => {
  const perm = [{ type: 'read_write', key: bytesOf('a') }, { type: 'read' }];
  assert.deepEqual(plain(toMessage(messageType('etcdserverpb.AuthRoleGetResponse'), { perm }, naming)), {
    perm: [{ permType: 2, key: 'a' }, { permType: 0 }],
  });
});
