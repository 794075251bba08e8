/** Finds import cycles among files and among folders. Imports of types count: a reader has to follow them too. */
import type { Source } from './sources.js';

/** One line for each import that closes a cycle. */
export function importCycles(sources: readonly Source[]): readonly string[] {
  const imports = new Map(sources.map((source) => [source.path, source.imports.map((each) => each.from)]));
  return cyclesIn(imports.keys(), (path) => new Set(imports.get(path))).map((cycle) => cycle.join(' → '));
}

/** The cycles among folders with the same parent, with one import for each step. A folder includes its subfolders. */
export function folderCycles(imports: readonly (readonly [file: string, imported: string])[]): readonly string[] {
  const steps = new Map<string, Map<string, string>>();
  for (const [file, imported] of imports) {
    const [from, to] = [folderApart(file, imported), folderApart(imported, file)];
    if (from === undefined || to === undefined) continue;
    steps.set(from, (steps.get(from) ?? new Map<string, string>()).set(to, `${file} imports ${imported}`));
  }
  return cyclesIn(steps.keys(), (folder) => steps.get(folder)?.keys() ?? []).map((cycle) =>
    cycle.flatMap((folder, at) => steps.get(folder)?.get(cycle[at + 1] ?? '') ?? []).join(', '),
  );
}

/** The outermost folder that holds `path` but not `other`. */
const folderApart = (path: string, other: string): string | undefined =>
  [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1)).find((folder) => !other.startsWith(folder));

function cyclesIn(paths: Iterable<string>, importsOf: (path: string) => Iterable<string>): readonly string[][] {
  const finished = new Set<string>();
  const cycles: string[][] = [];
  const visit = (path: string, trail: readonly string[]): void => {
    if (finished.has(path)) return;
    if (trail.includes(path)) return void cycles.push([...trail.slice(trail.indexOf(path)), path]);
    for (const next of importsOf(path)) visit(next, [...trail, path]);
    finished.add(path);
  };
  for (const path of paths) visit(path, []);
  return cycles;
}
