/** The example of traces, with OpenTelemetry's real SDK. It has its own packages, which a clone need not install. */
import assert from 'node:assert/strict';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainEnvironment, quietly, run } from '../process/support/installing.js';
import { withCluster } from '../process/support/with-cluster.js';
import { projectRoot, temporaryDirectory } from '../support/directories.js';
import { startProgram } from './program.js';

const skip = process.env.TEST_INSTALL === undefined && 'run by npm run test:install';

test('each call is a span under that of its own caller', { skip }, async (t) => {
  const clone = temporaryDirectory();
  const example = join(clone, 'examples', 'tracing');
  cpSync(join(projectRoot, 'examples', 'tracing'), example, { recursive: true });
  symlinkSync(join(projectRoot, 'dist'), join(clone, 'dist'));
  await run('npm', ['install', ...quietly], { cwd: example, env: plainEnvironment });

  const program = startProgram(await withCluster({ nodes: 1 }, t), join(example, 'main.mjs'));
  assert.equal(await program.ended, 0);
  assert.deepEqual(program.lines, [
    'order a > kv.range traced/a: ok',
    'order a > kv.put traced/a: ok',
    'order b > kv.range traced/b: ok',
    'order b > kv.put traced/b: etcdserver: requested lease not found',
  ]);
});
