/** The HTTP/2 server passes h2spec, the protocol's conformance suite. `.ci/run` shows how to build that program. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Program } from '../../support/programs.js';
import { createSmallServer, listen } from './small-server.js';

const program = fileURLToPath(new URL('../../../../.cache/h2spec', import.meta.url));

test('every case of h2spec passes', { skip: !existsSync(program) && 'h2spec is not built' }, async (t) => {
  // One case opens more streams than the server allows.
  const server = createSmallServer({ streams_max: 100 });
  const port = await listen(server);
  t.after(() => server.close());
  const words = ['--host=127.0.0.1', `--port=${port}`, '--timeout=10'];
  const { stdout: report } = await new Program(program, words).ended;
  assert.match(report, /^(\d{3}) tests, \1 passed, 0 skipped, 0 failed$/m, report.slice(report.indexOf('Failures:')));
});
