/** The project's rules that ESLint does not check, most of which concern several files. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { describe, test } from 'node:test';
import { isExportDeclaration } from 'typescript/ast';
import { folderCycles, importCycles } from './tidy/cycles.js';
import { deadExports } from './tidy/dead-exports.js';
import { entryFiles, folder_files_max, layers } from './tidy/rules.js';
import type { Layer } from './tidy/rules.js';
import { listFiles, readSources } from './tidy/sources.js';
import type { Source } from './tidy/sources.js';

const sources = readSources();
const code = sources.filter((source) => !source.path.startsWith('test/'));

/** Fails with one line for each place that breaks the rule. */
function refuse(
  rule: string,
  files: readonly Source[],
  find: (source: Source) => readonly (readonly [number, string])[],
) {
  test(rule, () => {
    const found = files.flatMap((source) => find(source).map(([line, what]) => `${source.path}:${line}: ${what}`));
    assert.equal(found.length, 0, `\n${found.join('\n')}`);
  });
}

refuse('deploy/ has no TypeScript', code, ({ path }) =>
  path.startsWith('deploy/') ? [[1, 'belongs in a source folder']] : [],
);

describe('imports', () => {
  const layerOf = (path: string): Layer | undefined => layers.find((layer) => path.startsWith(layer.prefix));

  refuse('every layer imports only what the table allows', code, (source) => {
    const layer = layerOf(source.path);
    if (layer === undefined) return [[1, 'is in no layer']];
    return source.imports
      .filter((each) => !each.isPackage)
      .filter((each) => !layer.imports.some((prefix) => each.from.startsWith(prefix)))
      .map((each) => [each.line, `imports ${each.from}`]);
  });

  // `node/` starts them all. Every other folder of actors/ has one actor, or what they share.
  const actors = code.filter(({ path }) => path.startsWith('actors/') && !path.startsWith('actors/node/'));
  refuse('an actor imports only its own folder and actors/shared/', actors, ({ path, imports }) => {
    const allowed = ['actors/shared/', `actors/${path.split('/')[1] ?? ''}/`];
    return imports
      .filter(({ from }) => from.startsWith('actors/') && !allowed.some((prefix) => from.startsWith(prefix)))
      .map((each) => [each.line, `imports ${each.from}`]);
  });

  refuse('every package stays in its layer', code, (source) => {
    const packages = layerOf(source.path)?.packages ?? {};
    const allows = (name: string) => packages[name.startsWith('node:') ? 'node:' : name]?.test(source.path) === true;
    return source.imports
      .filter((each) => each.isPackage && !allows(each.from))
      .map((each) => [each.line, `imports the package ${each.from}`]);
  });

  test("the client does not carry the operations' descriptions", () => {
    const imported = new Map(code.map(({ path, imports }) => [path, imports.map(({ from }) => from)]));
    const reached = new Set(['client/index.ts']);
    for (const path of reached) for (const next of imported.get(path) ?? []) reached.add(next);
    assert.ok(reached.has('common/operations/registry.ts'));
    const descriptions = [...reached].filter((path) => path.startsWith('common/operations/descriptions/'));
    assert.deepEqual(descriptions, []);
  });

  test('there are no cycles', () => {
    const cycles = importCycles(sources);
    assert.equal(cycles.length, 0, `\n${cycles.join('\n')}`);
  });

  test('folders with the same parent form no cycles', () => {
    const cycles = folderCycles(code.flatMap(({ path, imports }) => imports.map(({ from }) => [path, from] as const)));
    assert.equal(cycles.length, 0, `\n${cycles.join('\n')}`);
  });

  test('the checker finds a cycle through three folders and a subfolder', () => {
    const chain = [
      ['x/a/1', 'x/b/1'],
      ['x/b/deep/2', 'x/c/1'],
    ] as const;
    assert.deepEqual(folderCycles(chain), []);
    assert.deepEqual(folderCycles([...chain, ['x/c/2', 'x/a/2']]), [
      'x/a/1 imports x/b/1, x/b/deep/2 imports x/c/1, x/c/2 imports x/a/2',
    ]);
  });

  refuse('nothing imports test/', code, (source) =>
    source.imports.filter((each) => each.from.startsWith('test/')).map((each) => [each.line, `imports ${each.from}`]),
  );
});

test(`a folder has at most ${folder_files_max} files at one level`, () => {
  const counts = new Map<string, number>();
  for (const path of listFiles()) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1);
  assert.deepEqual(
    [...counts].filter(([, count]) => count > folder_files_max),
    [],
  );
});

describe('form', () => {
  refuse('a file opens with a sentence on what lives there', sources, (source) =>
    /^(#!.*\n)?\/(\*\*|\/)\s/.test(source.text) ? [] : [[1, 'no opening sentence']],
  );

  refuse('no barrels, no utils', code, (source) => {
    const statements = source.tree.statements;
    const onlyPassesOn =
      statements.length > 0 && statements.every((each) => isExportDeclaration(each) && each.moduleSpecifier);
    const isEntryPoint = entryFiles.includes(source.path);
    if (onlyPassesOn && !isEntryPoint) return [[1, 'only passes on what others export']];
    return /\/(utils?|helpers?|common|misc|index)\.ts$/.test(source.path) && !isEntryPoint
      ? [[1, 'a name that says nothing']]
      : [];
  });
});

test('every export is imported somewhere', () => {
  const dead = deadExports(sources);
  assert.equal(dead.length, 0, `\n${dead.join('\n')}`);
});
