/** Which exit code and which last words an error leads to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exitCodeOf, exitCodes, failureText } from '../../server/process/exit-codes.js';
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
