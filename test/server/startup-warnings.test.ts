/** Warnings about settings that a node would otherwise silently ignore. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Logger } from '../../actors/shared/ports.js';
import { serveOptions } from '../../server/options/node-options.js';
import { warnOfEmptyConfig } from '../../server/options/startup-warnings.js';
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

test('a configuration file without settings causes a warning', () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'n1.yaml');
  for (const [text, count] of [
    ['', 1],
    ['# n1\nservers:', 1],
    ['name: n1', 0],
  ] as const) {
    writeFileSync(file, text);
    assert.equal(warningsOf((logger) => warnOfEmptyConfig(file, flags, logger)).length, count, text);
  }
});
