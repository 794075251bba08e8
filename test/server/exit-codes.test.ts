/** Which exit code and which last words an error leads to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvariantError, LostDataError } from '../../common/base/invariant.js';
import { DamagedError, DirectoryError, DiskError } from '../../store/errors.js';
import { adviceAfter, exitCodeOf, exitCodes, failureText } from '../../server/process/exit-codes.js';
import { ConfigError } from '../../server/config/config.js';

test('a full disk has its own exit code and no stack, whichever step meets it', () => {
  for (const code of ['ENOSPC', 'EDQUOT']) {
    const cause = Object.assign(new Error('no space'), { code });
    for (const error of [cause, new ConfigError('--data-dir', { cause })]) {
      assert.equal(exitCodeOf(error), exitCodes.disk);
      assert.match(failureText(error), /^the disk is full: .*no space\)$/);
    }
  }
});

test('a failing disk has the same code and no stack, but a flag that names a read-only path is a wrong flag', () => {
  const failed = (code: string): Error => Object.assign(new Error(code), { code });
  const wrapped = ['EIO', 'EROFS'].map((code) => new DirectoryError('lock', { cause: failed(code) }));
  for (const error of [failed('EIO'), failed('EROFS'), ...wrapped, new ConfigError('', { cause: failed('EIO') })]) {
    assert.equal(exitCodeOf(error), exitCodes.disk);
    assert.match(failureText(error), /^the disk has failed: .*(EIO|EROFS)\)$/);
  }
  assert.equal(exitCodeOf(new ConfigError('--data-dir', { cause: failed('EROFS') })), exitCodes.badConfiguration);
});

test('a fatal error gets the next step of its kind, and lost data never leads to a restart', () => {
  const adviceFor = (cause: Error): string => adviceAfter(new Error('failed to start', { cause })) ?? '';
  assert.match(adviceFor(new DamagedError('log')), /replace this member/);
  assert.match(adviceFor(new LostDataError('log', {})), /replace this member/);
  assert.match(adviceFor(new DiskError('sync')), /repair the disk/);
  assert.match(adviceFor(new InvariantError('log', {})), /bug in Quorate/);
  assert.equal(adviceFor(new ConfigError('--name')), '');
});
