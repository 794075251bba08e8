/** `quorate-etcd` knows the flags of a real etcd. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { etcdFlags } from '../../../cli/quorate-etcd/flags.js';
import { whatIsMissing } from '../../interop/etcd-process.js';

test('every flag of the installed etcd is known, and is a switch if it is one there', { skip: whatIsMissing() }, () => {
  const { stdout, stderr } = spawnSync('etcd', ['--help'], { encoding: 'utf8' });
  const listed = [...(stdout + stderr).matchAll(/^ {2}--([\w-]+)(.*)/gm)];
  assert.ok(listed.length > 50);
  for (const [, name = '', preset = ''] of listed) {
    assert.ok(etcdFlags.has(name), name);
    if (preset !== '') assert.equal(etcdFlags.get(name)?.isSwitch, /^ '?(true|false)/.test(preset), name);
  }
});
