/**
 * `npm run simulate:rare -- [--seeds N] [--from S] [--below C] [paths]`: counts how often the simulation takes each
 * branch of the server, and lists those that it took fewer than C times. V8 counts, so the product needs no counters.
 */
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { parseArgs } from 'node:util';
import { focusOf } from './users/focus.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '20' },
    from: { type: 'string', default: '1' },
    below: { type: 'string', default: '3' },
  },
});
const paths = positionals.length > 0 ? positionals : ['actors/', 'store/', 'replica/', 'transport/'];
const dist = new URL('../../', import.meta.url).href;
const SHOWN_MAX = 100;

function numberOf(flag: keyof typeof values): number {
  const number = Number(values[flag]);
  if (Number.isInteger(number) && number > 0) return number;
  process.stderr.write(`--${flag} takes a whole number above 0, not '${values[flag]}'\n`);
  process.exit(2);
}

interface Branch {
  readonly line: number;
  readonly count: number;
  readonly text: string;
}

/** V8 reports each function, and each block that ran more or less often than the code around it. */
function branchesOf({ url, functions }: Profiler.ScriptCoverage): readonly Branch[] {
  const code = readFileSync(new URL(url), 'utf8');
  const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')) as SourceMapPayload);
  const ranges = functions.slice(1).flatMap((each) => each.ranges);
  return ranges
    .sort((a, b) => a.startOffset - b.startOffset)
    .map(({ startOffset, endOffset, count }) => {
      const text = code.slice(startOffset, endOffset).trimStart();
      const before = code.slice(0, endOffset - text.length).split('\n');
      const entry = map.findEntry(before.length - 1, before.at(-1)?.length ?? 0);
      return { line: 'originalLine' in entry ? entry.originalLine + 1 : 0, count, text: text.replace(/\s+/g, ' ') };
    })
    .filter(({ text }) => /\w/.test(text));
}

const from = numberOf('from');
const seeds = numberOf('seeds');
const below = numberOf('below');
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
// Loaded only now, because V8 counts no blocks in code that it has compiled before.
const { runCluster } = await import('./engine/cluster-run.js');
const { runLeader } = await import('./leader/leader-run.js');
for (let seed = from; seed < from + seeds; seed++) {
  const runs = {
    'mixed users': () => runCluster(seed, { users: true }),
    'a focus': () => runCluster(seed, { focus: focusOf(seed) }),
    'a lone leader': () => runLeader(seed),
  };
  for (const [name, run] of Object.entries(runs)) {
    const { failure } = await run();
    if (failure === null) continue;
    console.log(`seed ${seed} failed with ${name}: ${failure.message}`);
    process.exitCode = 1;
  }
}

const { result } = await session.post('Profiler.takePreciseCoverage');
const totals = { never: 0, rare: 0, often: 0 };
for (const script of result.sort((a, b) => a.url.localeCompare(b.url))) {
  const path = script.url.replace(dist, '').replace(/\.js$/, '.ts');
  if (!paths.some((beginning) => path.startsWith(beginning))) continue;
  for (const { line, count, text } of branchesOf(script)) {
    if (count < below) console.log(`${count} ${path}:${line} ${text.slice(0, SHOWN_MAX)}`);
    if (count === 0) totals.never++;
    else totals[count < below ? 'rare' : 'often']++;
  }
}
console.log(`${seeds} seeds took ${totals.often} branches often, ${totals.rare} rarely, and ${totals.never} never`);
