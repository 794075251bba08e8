/** The commands of docs/etcd-api.md print what the page shows. Each builds on those before it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { conversations, patternOf, startDocumentCluster } from './document-cluster.js';
import { missing } from '../interop/side-by-side.js';

const page = readFileSync(new URL('../../../docs/etcd-api.md', import.meta.url), 'utf8');

async function outputOf(command: string): Promise<string> {
  const [program = '', ...args] = command.split(' ');
  if (program === 'curl') {
    const [, url = '', body] = /^curl -s (\S+)(?: -d '(.*)')?$/.exec(command) ?? [];
    return (await fetch(url, body === undefined ? {} : { method: 'POST', body })).text();
  }
  const { stdout, stderr } = spawnSync(program, args, { encoding: 'utf8', timeout: 30_000 });
  return stdout + stderr;
}

test('the commands of docs/etcd-api.md', { skip: missing('etcdctl') }, async (t) => {
  const { withRealPorts, stop } = await startDocumentCluster();
  t.after(stop);
  for (const { command, answer } of conversations(page)) {
    await t.test(command, async () => {
      const output = await outputOf(withRealPorts(command));
      assert.match(output.trimEnd(), patternOf(withRealPorts(answer)));
    });
  }
});
