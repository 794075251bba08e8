/** Stryker's instrumenter, which lists the mutants, and makes the code record those that a test reaches. */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

/** Where no compiler, linter or other test meets Stryker's packages. */
export const CACHE = '.cache/mutation';

/** Lines and columns count from 0. */
interface Position {
  readonly line: number;
  readonly column: number;
}

export interface StrykerMutant {
  readonly id: string;
  readonly fileName: string;
  readonly location: { readonly start: Position; readonly end: Position };
  readonly replacement: string;
}

interface File {
  readonly name: string;
  readonly content: string;
}

interface Instrumented {
  readonly files: readonly File[];
  readonly mutants: readonly StrykerMutant[];
}

interface Package {
  readonly Instrumenter: new (logger: object) => { instrument(files: File[], options: object): Promise<Instrumented> };
}

/** A script, which the build does not copy to dist/. */
const { installTools } = (await import(pathToFileURL('scripts/install-tools.mjs').href)) as {
  readonly installTools: (source: string) => string;
};

export async function instrument(code: ReadonlyMap<string, string>): Promise<Instrumented> {
  const folder = installTools('test/mutation');
  const path = createRequire(`${folder}/`).resolve('@stryker-mutator/instrumenter');
  const { Instrumenter } = (await import(pathToFileURL(path).href)) as Package;
  const logger = { debug: () => undefined, info: () => undefined, warn: console.error, isDebugEnabled: () => false };
  const files = [...code].map(([name, content]) => ({ name, content, mutate: true }));
  return new Instrumenter(logger).instrument(files, { plugins: null, excludedMutations: [], ignorers: [] });
}

/** What the instrumented code shares with its runner. */
interface Namespace {
  currentTestId?: string;
  mutantCoverage?: { readonly perTest: Record<string, object | undefined> };
}

/** The ids of the mutants that `run` reaches in instrumented code. */
export function reachedBy(run: () => void): readonly string[] {
  const namespace = ((globalThis as { __stryker__?: Namespace }).__stryker__ ??= {});
  namespace.currentTestId = 'current';
  run();
  const perTest = namespace.mutantCoverage?.perTest ?? {};
  const reached = Object.keys(perTest['current'] ?? {});
  delete perTest['current'];
  return reached;
}
