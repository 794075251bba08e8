/** Runs ordinary test files on the mutants of what guards access and data. Their tests must be synchronous. */
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { builtName, compile, type Module, requireBuilt } from './load.js';
import type { Mutant } from './mutants.js';

/** Each source, and the test file that judges it. */
const guards: Readonly<Record<string, string>> = {
  'common/auth/rights.ts': 'test/auth/rights.test.js',
  'common/auth/key-rules.ts': 'test/auth/rights.test.js',
  'machines/lease-checkpoints.ts': 'test/machines/lease-checkpoints.test.js',
  'machines/lease-timers.ts': 'test/machines/lease-timers.test.js',
  'client/watch/position.ts': 'test/client/watch/resume.test.js',
  'client/connection/retry-policy.ts': 'test/client/connection/retry-policy.test.js',
};

export const guardFiles = Object.keys(guards);

/** These functions only serve the inspector. */
export const guardsNothing = ({ name }: Mutant): boolean => /^\S+ (nextToExpire|examineSome):/.test(name);

/** Far more than any test needs. */
const TURNS_MAX = 3_000_000;

export class GuardHunt {
  readonly #testFile: Module;
  /** Neighbours often fall to the same test. */
  #lastCatcher: string | null = null;

  constructor(private readonly file: string) {
    this.#testFile = compile(readFileSync(join('dist', guards[file] ?? ''), 'utf8'));
    const failure = this.#firstFailure(compile(readFileSync(join('dist', builtName(file)), 'utf8')), null);
    if (failure !== null) throw new Error(`a test fails without any mutant: ${failure}`);
  }

  /** The name of the test that catches the mutant, or null. The test named `likely` runs first. */
  catcherOf(mutant: Mutant, likely: string | null | undefined): string | null {
    const catcher = this.#firstFailure(compile(mutant.code()), likely ?? this.#lastCatcher);
    this.#lastCatcher = catcher ?? this.#lastCatcher;
    return catcher;
  }

  #firstFailure(changed: Module, likely: string | null | undefined): string | null {
    let turns = 0;
    const countTurn = (): void => {
      turns += 1;
      if (turns > TURNS_MAX) throw new Error(`the loops took more than ${TURNS_MAX} turns in one test`);
    };
    const tests: [name: string, run: () => unknown][] = [];
    const runner = {
      test: (name: string, run: () => unknown) => tests.splice(name === likely ? 0 : tests.length, 0, [name, run]),
      describe: (_: string, declare: () => void) => declare(),
    };
    const source = builtName(this.file);
    const exportsOf = (path: string, module: Module): object => {
      const exports = {};
      const require = (name: string): unknown => {
        if (!name.startsWith('.')) return name === 'node:test' ? runner : requireBuilt(name);
        const imported = join(dirname(path), name);
        return imported === source ? exportsOf(source, changed) : requireBuilt(resolve('dist', imported));
      };
      module(exports, require, countTurn);
      return exports;
    };
    let running = 'loading the module';
    try {
      exportsOf(guards[this.file] ?? '', this.#testFile);
      for (const [name, run] of tests) {
        running = name;
        turns = 0;
        run();
      }
      return null;
    } catch {
      return running;
    }
  }
}
