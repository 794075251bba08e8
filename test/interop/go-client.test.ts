/** etcd's Go client, its concurrency package and its recipes: a program says the same of Quorate as of etcd. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { buildGoProgram, hasGoClient } from './go-program.js';
import { goDifferences } from './go-differences.js';
import { missing, startBoth, runSideBySide } from './side-by-side.js';
import type { Served } from './served.js';

const run = promisify(execFile);
const topic_max_ms = 150_000;

/** `compact` is last among those that read the past: what was before it is gone. */
const topics = [
  ...['put', 'get', 'delete', 'txn', 'large', 'errors', 'raw-errors', 'deadlines'],
  ...['watch', 'watch-past', 'watch-many', 'watch-raw', 'lease', 'lease-expiry', 'lease-raw'],
  ...['session', 'mutex', 'election', 'stm', 'namespace', 'ordering', 'leasing', 'mirror', 'naming', 'recipes'],
  ...['members', 'maintenance', 'no-users', 'coordination', 'compact', 'headers'],
] as const;

const skip =
  missing('etcd', 'go') ||
  (!hasGoClient() && "the sources of etcd's Go client are not installed here (golang-etcd-server-dev)");

test('a Go program says the same of Quorate as of etcd', { skip }, async (t) => {
  const program = await buildGoProgram('test/interop/go', 'interop-go');
  await runSideBySide(t, {
    topics,
    otherLines: goDifferences,
    run: async (topic, { endpoints }) => {
      const result = await run(program, [topic, endpoints.join(',')], { timeout: topic_max_ms }).catch(outputOf);
      return result.stdout;
    },
  });
});

/** A program that failed has said why among its lines; one that was killed or crashed, on its standard error. */
function outputOf(error: unknown): { readonly stdout: string } {
  const { stdout = '', stderr = '', code, signal } = error as Partial<Record<string, string>>;
  const crash = stderr
    .split('\n')
    .filter((line) => !line.startsWith('{"level":'))
    .join('\n');
  return { stdout: `${stdout}ended with ${code ?? signal}\n${crash}` };
}

test('a Go program outlives each member of Quorate, as of etcd, and loses nothing', { skip }, async (t) => {
  const program = await buildGoProgram('test/interop/go', 'interop-go');
  const both = await startBoth();
  t.after(() => Promise.all(both.map((each) => each.stop())));
  const [etcd, quorate] = await Promise.all(both.map((each) => throughFailures(program, each)));
  assert.doesNotMatch(etcd ?? '', /FAILED/);
  assert.equal(quorate, etcd);
});

/** Each member is killed under load and begins again, one after the other: the leader is among them. */
async function throughFailures(program: string, served: Served): Promise<string> {
  const child = spawn(program, ['failover', served.endpoints.join(',')], { stdio: ['pipe', 'pipe', 'ignore'] });
  process.once('exit', () => child.kill('SIGKILL'));
  const lines: string[] = [];
  const output = createInterface({ input: child.stdout });
  output.on('line', (line) => lines.push(line));
  const ended = once(output, 'close');
  await Promise.race([once(output, 'line'), ended]);
  for (const index of served.endpoints.keys()) {
    await served.kill(index);
    await served.start(index);
  }
  child.stdin.end('enough\n');
  await ended;
  return lines.join('\n');
}
