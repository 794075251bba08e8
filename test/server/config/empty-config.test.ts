/** An emptied configuration file starts nothing. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { serveOptions } from '../../../server/options/node-options.js';
import { resolveOptions } from '../../../server/config/config.js';
import { temporaryDirectory } from '../../support/directories.js';

test('a configuration file without settings is refused', () => {
  const file = join(temporaryDirectory(), 'n1.yaml');
  const read = (name = file) => resolveOptions(serveOptions, { flags: { 'config-file': name }, environment: {} });
  for (const text of ['', '\uFEFF\r\n', '# n1\nservers:', '---\n', '{}', 'name: ""']) {
    writeFileSync(file, text);
    assert.throws(read, /n1\.yaml has no settings/, JSON.stringify(text));
  }
  writeFileSync(file, 'name: n1');
  assert.deepEqual([read().name, read('/dev/null').name], ['n1', undefined]);
});
