/** The same program, on etcd and on Quorate: what it prints is alike, but for lines that are known to differ. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import type { TestContext } from 'node:test';
import type { Served } from './served.js';

/** A line that Quorate answers otherwise than Debian's etcd 3.4.23. */
export interface OtherLine {
  readonly topic: string;
  readonly etcd: string;
  readonly quorate: string;
  readonly why: string;
}

export interface Comparison {
  readonly topics: readonly string[];
  readonly otherLines: readonly OtherLine[];
  /** Runs one topic to its end, and resolves with the lines that it printed. */
  readonly run: (topic: string, served: Served) => Promise<string>;
}

/** What of these is not on PATH; false: nothing. */
export function missing(...programs: readonly string[]): string | false {
  const absent = programs.filter((program) => spawnSync(program, ['--version']).error !== undefined);
  return absent.length > 0 && `not installed here: ${absent.join(', ')}`;
}

export async function runSideBySide(
  t: TestContext,
  etcd: Served,
  quorate: Served,
  { topics, otherLines, run }: Comparison,
): Promise<void> {
  for (const topic of topics) {
    await t.test(topic, async () => {
      const [theirs, ours] = await Promise.all([run(topic, etcd), run(topic, quorate)]);
      assert.doesNotMatch(theirs, /^FAILED/m, `the program is wrong, not Quorate: etcd itself fails it`);
      assert.equal(ours, otherLines.filter((line) => line.topic === topic).reduce(replaceLine, theirs));
    });
  }
}

/** If one of the two fails to start, the other is stopped. */
export async function bothStarted(...starts: [Promise<Served>, Promise<Served>]): Promise<readonly [Served, Served]> {
  const [etcd, quorate] = await Promise.allSettled(starts);
  if (etcd.status === 'fulfilled' && quorate.status === 'fulfilled') return [etcd.value, quorate.value];
  for (const each of [etcd, quorate]) if (each.status === 'fulfilled') await each.value.stop();
  throw (etcd.status === 'rejected' ? etcd : (quorate as PromiseRejectedResult)).reason;
}

/** A difference that etcd no longer shows is one that nobody should read about. */
function replaceLine(text: string, { etcd, quorate }: OtherLine): string {
  const lines = text.split('\n');
  assert.ok(lines.includes(etcd), `etcd does not say: ${etcd}`);
  return lines.map((line) => (line === etcd ? quorate : line)).join('\n');
}
