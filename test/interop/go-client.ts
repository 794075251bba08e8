/** etcd's Go client, its concurrency package and its recipes, as the program in go/ uses them. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Program } from '../support/programs.js';
import { buildGoProgram, hasGoClient } from './go-program.js';
import { goDifferences } from './go-differences.js';
import { type Comparison, missing } from './side-by-side.js';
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

export const goIsMissing =
  missing('go') ||
  (!hasGoClient() && "the sources of etcd's Go client are not installed here (golang-etcd-server-dev)");

let built: Promise<string> | undefined;
export const goProgram = (): Promise<string> => (built ??= buildGoProgram('test/interop/go', 'interop-go'));

export const goClient: Comparison = {
  topics,
  otherLines: goDifferences,
  run: async (topic, { endpoints }) => {
    const result = await run(await goProgram(), [topic, endpoints.join(',')], { timeout: topic_max_ms }).catch(
      outputOf,
    );
    return result.stdout;
  },
};

/** A program that failed has said why among its lines; one that was killed or crashed, on its standard error. */
function outputOf(error: unknown): { readonly stdout: string } {
  const { stdout = '', stderr = '', code, signal } = error as Partial<Record<string, string>>;
  const crash = stderr
    .split('\n')
    .filter((line) => !line.startsWith('{"level":'))
    .join('\n');
  return { stdout: `${stdout}ended with ${code ?? signal}\n${crash}` };
}

/** Each member is killed under load and begins again, one after the other: the leader is among them. */
export async function throughFailures(served: Served): Promise<readonly string[]> {
  const client = new Program(await goProgram(), ['failover', served.endpoints.join(',')]);
  await client.printed(/\n/, 'stdout');
  for (const index of served.endpoints.keys()) {
    await served.kill(index);
    await served.start(index);
  }
  client.child.stdin.end('enough\n');
  await client.ended;
  return client.lines('stdout');
}
