/** Warnings about settings that a node would otherwise silently ignore. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Logger } from '../../actors/shared/ports.js';
import { serveOptions } from '../../server/options/node-options.js';
import { resolveOptions } from '../../server/config/config.js';
import { warnOfVariables } from '../../server/options/variables.js';
import { silentLogger } from '../actors/test-ports.js';
import { temporaryDirectory } from '../support/directories.js';

const flags = Object.keys(serveOptions);

function warningsOf(check: (logger: Logger) => void): readonly unknown[] {
  const warnings: unknown[] = [];
  check({ ...silentLogger, warn: (_what, facts) => void warnings.push(facts) });
  return warnings;
}

test("a warning names etcd's variables and their replacements, but not their values", () => {
  const settings = { ETCD_INITIAL_CLUSTER: 'a=http://a:2380', ETCD_DATA_DIR: '/d', ETCD_PEER_KEY_FILE: 'peer.key' };
  const others = { ETCD_NAME: '', ETCD_SERVICE_HOST: 'a', ETCD_CLIENT_PORT_2379_TCP: 'a', ETCD_LOCK_KEY: 'l' };
  assert.deepEqual(
    warningsOf((logger) => warnOfVariables(others, flags, logger)),
    [],
  );
  assert.deepEqual(
    warningsOf((logger) => warnOfVariables({ ...settings, ...others }, flags, logger)),
    [
      {
        variables: Object.keys(settings),
        do: [
          'instead of ETCD_INITIAL_CLUSTER, use --initial-members or QUORATE_INITIAL_MEMBERS (names only); ' +
            'without it, a new node creates a one-node cluster',
          'instead of ETCD_DATA_DIR, use --data-dir or QUORATE_DATA_DIR',
        ],
      },
    ],
  );
});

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
