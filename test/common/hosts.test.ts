/** Which hosts count as loopback, where a server needs no TLS, and which as every interface. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';

const loopback = ['localhost', 'LOCALHOST', '127.0.0.1', '127.8.9.10', '127.1', '::1', '[::1]', '0:0:0:0:0:0:0:1'];
const unspecified = ['0.0.0.0', '::', '[::]'];
const others = ['', '127.example.com', '127.0.0.1.example.com', '127.0.0.256', 'localhost.example.com', '192.0.2.1'];
const hosts = [...loopback, ...unspecified, ...others, '0177.0.0.1'];

test('a name that only begins like a loopback address is none', () => {
  assert.deepEqual(hosts.filter(isLoopback), loopback);
});

test('the unspecified address is known with and without brackets', () => {
  assert.deepEqual(hosts.filter(isUnspecified), unspecified);
});
