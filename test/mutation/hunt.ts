/** Runs the rules, stories and scenarios on one mutant after another: the likely ones first, until one fails. */
import { runInNewContext } from 'node:vm';
import { judges } from '../machines/raft/mutants.js';
import { type Check, rules } from '../machines/raft/rules.js';
import { builtName, compile, load, type Module } from './load.js';
import type { Mutant } from './mutants.js';
import { reachedBy } from './stryker.js';

/** For a mutant that keeps a test busy outside the chart's own loops. All tests together take a few seconds. */
const TIMEOUT_MS = 120_000;
export const TIMEOUT = 'the time limit';

interface Test {
  readonly name: string;
  readonly judge: Check;
  readonly reached: ReadonlySet<string>;
  readonly duration_ms: number;
  /** The number of the last mutant that it caught. */
  lastCatch: number;
}

const compileAll = (code: ReadonlyMap<string, string>): ReadonlyMap<string, Module> =>
  new Map([...code].map(([name, text]) => [name, compile(text)]));

/** Throws if a test fails on the unchanged chart, where it would seem to catch every mutant. */
function measureTests(instrumented: ReadonlyMap<string, Module>): readonly Test[] {
  const run = load(instrumented);
  return [...[...rules].map(([name, judge]) => ({ name, judge })), ...judges].map(({ name, judge }) => {
    const began_ms = performance.now();
    try {
      const reached = new Set(reachedBy(() => run(judge)));
      return { name, judge, reached, duration_ms: performance.now() - began_ms, lastCatch: -Infinity };
    } catch (cause) {
      throw new Error(`a test fails without any mutant: ${name}`, { cause });
    }
  });
}

/** Hundreds of stories differ only in a state or a message, in brackets. A handler is the same in all of them. */
const oneOfEachFamily = (tests: readonly Test[]): readonly Test[] => [
  ...new Map(tests.map((test) => [test.name.replace(/ \(.*\)$/, ''), test])).values(),
];

/** A process that was suspended or starved has not hung, and tries again. */
function withinTimeLimit(search: () => string | null): string | null {
  const before = process.cpuUsage();
  try {
    return runInNewContext('search()', { search }, { timeout: TIMEOUT_MS }) as string | null;
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    return process.cpuUsage(before).user / 1000 > TIMEOUT_MS / 10 ? TIMEOUT : withinTimeLimit(search);
  }
}

export class Hunt {
  readonly #modules: ReadonlyMap<string, Module>;
  readonly #tests: readonly Test[];
  /** These mutants take effect as the modules load, so any test may catch them. */
  readonly #reachedByLoading: ReadonlySet<string>;
  #number = 0;

  constructor(code: ReadonlyMap<string, string>, instrumented: ReadonlyMap<string, string>) {
    this.#modules = compileAll(code);
    const recording = compileAll(instrumented);
    this.#reachedByLoading = new Set(reachedBy(() => load(recording)));
    this.#tests = measureTests(recording);
  }

  /** The name of what catches the mutant, or null. The test named `likely` runs first. */
  catcherOf(mutant: Mutant, likely: string | null | undefined): string | null {
    this.#number += 1;
    // A mutant that does not compile is this tool's fault, and must not count as caught.
    const modules = new Map(this.#modules).set(builtName(mutant.file), compile(mutant.code()));
    return withinTimeLimit(() => this.#firstFailure(modules, this.#candidates(mutant, likely)));
  }

  /** Quick tests come first, and those that caught a mutant just before: neighbours often fall to the same test. */
  #candidates({ ids }: Mutant, likely: string | null | undefined): readonly Test[] {
    const isReached = (test: Test): boolean => ids.some((id) => test.reached.has(id));
    const rankOf = (test: Test): number =>
      test.name === likely
        ? -1
        : test.duration_ms * Math.min(this.#number - test.lastCatch, 300) * (isReached(test) ? 1 : 10);
    const isLoaded = ids.some((id) => this.#reachedByLoading.has(id));
    const tests = isLoaded ? this.#tests : oneOfEachFamily(this.#tests.filter(isReached));
    const ranked = tests.map((test) => ({ test, rank: rankOf(test) }));
    return ranked.sort((a, b) => a.rank - b.rank).map(({ test }) => test);
  }

  #firstFailure(modules: ReadonlyMap<string, Module>, tests: readonly Test[]): string | null {
    let run: ReturnType<typeof load>;
    try {
      run = load(modules);
    } catch {
      return 'building the chart';
    }
    for (const test of tests) {
      try {
        run(test.judge);
      } catch {
        test.lastCatch = this.#number;
        return test.name;
      }
    }
    return null;
  }
}
