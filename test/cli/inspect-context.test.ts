/** Which settings of quoratectl reach `quorate inspect`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withContext } from '../../cli/inspect-context.js';

test('the variable that chooses a context for quoratectl leaves the settings of the inspector alone', () => {
  const given = { flags: {}, environment: { QUORATE_CONTEXT: 'prod', QUORATE_CLUSTER_NAME: 'local' } };
  assert.deepEqual(withContext(given), given);
});
