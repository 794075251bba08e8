/**
 * `npm run bench -- --write`: measures all that the manual shows, in one sitting. Each step is a process of its own and
 * records its parts when it ends, so an interruption or a failure costs only that step.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasGoClient } from '../../interop/go-program.js';
import { missingTools } from '../../interop/backup/tools.js';
import { log } from '../attempts.js';
import { describeMachine } from '../machine.js';
import { table } from '../markdown.js';

interface Step {
  /** The value of `--only`. */
  readonly parts: string;
  readonly flags: string;
  /** Roughly, on 2 cores. */
  readonly minutes: number;
}

const withoutJetStream = '--systems quorate,etcd-api,etcd';

/** The steps behind the README's figures come first. */
export const steps: readonly Step[] = [
  { parts: 'headline', flags: '--rounds 10', minutes: 10 },
  { parts: 'tail', flags: '--rounds 7', minutes: 7 },
  { parts: 'slow-disk', flags: '--rounds 10', minutes: 9 },
  { parts: 'jetstream', flags: '--systems quorate,jetstream', minutes: 5 },
  { parts: 'election', flags: '--elections 7', minutes: 5 },
  { parts: 'kubernetes', flags: '--rounds 3', minutes: 14 },
  { parts: 'watch', flags: `--seconds 2 ${withoutJetStream}`, minutes: 1 },
  { parts: 'overload', flags: withoutJetStream, minutes: 6 },
  { parts: 'tasks', flags: '--systems quorate,jetstream', minutes: 2 },
  { parts: 'big', flags: '--restarts 3', minutes: 3 },
  { parts: 'three-sites', flags: withoutJetStream, minutes: 5 },
  { parts: 'backup', flags: '--keys 1000000', minutes: 4 },
];

export const argumentsOf = ({ parts, flags }: Step): string[] => ['--only', parts, ...flags.split(' '), '--write'];

interface Progress {
  /** Timed once, so that all parts name the same machine. */
  readonly sync_ms: number;
  /** What each recorded step took, by its parts. */
  readonly minutes: Record<string, number>;
}

/** Returns the exit code. `directory` keeps the progress. */
export function measureAll(directory: string, isResumed: boolean): number {
  const file = join(directory, 'progress.json');
  const obstacle = findObstacle(file, isResumed);
  if (obstacle !== false) {
    log(`nothing was measured: the run ${obstacle}`);
    return 2;
  }
  const progress: Progress = isResumed
    ? (JSON.parse(readFileSync(file, 'utf8')) as Progress)
    : { sync_ms: describeMachine().sync_ms, minutes: {} };
  const save = (): void => writeFileSync(file, JSON.stringify(progress));
  const isOpen = ({ parts }: Step): boolean => !(parts in progress.minutes);
  mkdirSync(directory, { recursive: true });
  save();
  const open = steps.filter(isOpen);
  for (const [at, step] of open.entries()) {
    const left_minutes = open.slice(at).reduce((sum, { minutes }) => sum + minutes, 0);
    log(`step ${step.parts} takes about ${step.minutes} of the ${left_minutes} min that are left`);
    const minutes = runStep(step, progress.sync_ms);
    log(`step ${step.parts} ${minutes === undefined ? 'has failed' : `is recorded, after ${minutes.toFixed(1)} min`}`);
    if (minutes !== undefined) progress.minutes[step.parts] = minutes;
    save();
  }
  const rows = steps.map(({ parts }) => [parts, progress.minutes[parts]?.toFixed(1) ?? 'failed']);
  process.stdout.write(`${table(['step', 'minutes'], 1, rows)}\n`);
  if (!steps.some(isOpen)) return 0;
  log('to repeat the steps that failed, run: npm run bench -- --write --resume');
  return 1;
}

function findObstacle(progressFile: string, isResumed: boolean): string | false {
  if (isResumed && !existsSync(progressFile)) return `cannot be resumed without ${progressFile}: leave out --resume`;
  if (!hasGoClient()) return "needs Go, and the sources of etcd's Go client";
  return missingTools();
}

/** Returns the minutes that it took, or undefined if it failed. */
function runStep(step: Step, sync_ms: number): number | undefined {
  const began_ms = performance.now();
  const words = [join(import.meta.dirname, '../main.js'), ...argumentsOf(step), `--sync-ms=${sync_ms.toFixed(2)}`];
  // A step that hangs must not hold up the others.
  const limit_minutes = 2 * step.minutes + 5;
  const { status, error } = spawnSync(process.execPath, words, { stdio: 'inherit', timeout: limit_minutes * 60_000 });
  if (error) log(`no end in ${limit_minutes} min. To allow more, run: npm run bench -- ${argumentsOf(step).join(' ')}`);
  return status === 0 ? (performance.now() - began_ms) / 60_000 : undefined;
}
