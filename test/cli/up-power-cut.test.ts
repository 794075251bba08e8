/** `quorate up` starts on what a power cut leaves of the files that were not synced. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../client/index.js';
import { freePorts } from '../process/support/ports.js';
import { temporaryDirectory } from '../support/directories.js';
import { ending, startUp } from './up-process.js';

/** Version 0.6.0 did not sync the first two. */
const FILES = ['peer.key', 'up.nodes', 'up.nodes.next', 'up.pid', 'nats/nats-1.conf', 'nats/nats-1.pid'];

test('files that are empty or zeros need no person, and no key is lost', async (t) => {
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  for (const [starts, left] of ['', '\0'.repeat(65), null].entries()) {
    const up = startUp('--nodes=1', `--data-dir=${directory}`, `--nats-port=${port}`);
    t.after(() => up.child.kill());
    await up.line(/^out ready: /);
    assert.match(readFileSync(join(directory, 'peer.key'), 'utf8'), /^[\da-f]{64}\n$/);
    const client = await connect({ servers: `nats://127.0.0.1:${port}` });
    const { header } = await client.kv.put('key', 'value').finally(() => client.close());
    assert.equal(header.revision, starts + 2);
    up.child.kill();
    assert.equal((await ending(up)).code, 0);
    if (left === null) return;
    for (const file of [...FILES, 'n1/last-run.json']) writeFileSync(join(directory, file), left);
  }
});
