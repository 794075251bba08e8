/** The project's rules, checked: a rule that only a document states rots. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { describe, test } from 'node:test';
import ts from 'typescript';
import { folderCycles, importCycles } from './tidy/cycles.js';
import { deadExports } from './tidy/dead-exports.js';
import { confined, contractTables, entryFiles, lengths, layers } from './tidy/rules.js';
import type { Layer } from './tidy/rules.js';
import { lineOf, listFiles, readSources, visitAll } from './tidy/sources.js';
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

/** The same for a rule about single nodes of the tree. */
function refuseNodes(
  rule: string,
  files: readonly Source[],
  judge: (node: ts.Node, source: Source) => string | undefined,
) {
  refuse(rule, files, (source) => {
    const found: (readonly [number, string])[] = [];
    visitAll(source, (node) => {
      const what = judge(node, source);
      if (what !== undefined) found.push([lineOf(source, node), what]);
    });
    return found;
  });
}

refuseNodes(
  'the client makes only errors that have an exported class and a code',
  // The error of edits.ts only ends a search, and is caught there.
  code.filter(({ path }) => path.startsWith('client/') && path !== 'client/history/edits.ts'),
  (node) => {
    const isMade = ts.isNewExpression(node) && ts.isIdentifier(node.expression);
    const name = isMade ? node.expression.text : '';
    return /^((Type|Range|Syntax|Aggregate)?Error|DOMException)$/.test(name) ? `new ${name}` : undefined;
  },
);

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

describe('confined globals', () => {
  for (const { what, allowedIn } of confined) {
    const outside = sources.filter((source) => !allowedIn.test(source.path));
    refuseNodes(`${what} is used only where it is allowed`, outside, (node, source) =>
      mentions(node, what, source.tree) ? what : undefined,
    );
  }
});

/** A use of a global by its name, not a property or a declaration that is called the same. */
function mentions(node: ts.Node, what: string, tree: ts.SourceFile): boolean {
  if (what.includes('.')) return ts.isPropertyAccessExpression(node) && node.getText(tree) === what;
  if (!ts.isIdentifier(node) || node.text !== what) return false;
  const parent = node.parent;
  if (ts.isPropertyAccessExpression(parent) || ts.isQualifiedName(parent)) {
    const isOwner = ts.isPropertyAccessExpression(parent) ? parent.expression === node : parent.left === node;
    return isOwner || parent.getText(tree) === `globalThis.${what}`;
  }
  return (
    ts.isExpression(parent) || ts.isCallExpression(parent) || ts.isTypeReferenceNode(parent) || isInitializer(node)
  );
}

function isInitializer(node: ts.Node): boolean {
  const parent = node.parent;
  return (ts.isVariableDeclaration(parent) || ts.isPropertyAssignment(parent)) && parent.initializer === node;
}

describe('sizes', () => {
  const isTable = (source: Source) => contractTables.includes(source.path);

  refuse(`a file is one idea in at most ${lengths.file} lines (a test: ${lengths.testFile})`, sources, (source) => {
    const longest = source.path.startsWith('test/') ? lengths.testFile : lengths.file;
    const count = source.lines.length - 1;
    return isTable(source) || count <= longest ? [] : [[1, `${count} lines`]];
  });

  refuse(
    `a line has at most ${lengths.line} characters`,
    sources.filter((source) => !isTable(source)),
    (source) =>
      source.lines.flatMap((line, at) =>
        line.length > lengths.line ? [[at + 1, `${line.length} characters`] as const] : [],
      ),
  );

  test(`a folder has at most ${lengths.folder} files at one level`, () => {
    const counts = new Map<string, number>();
    for (const path of listFiles()) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1);
    assert.deepEqual(
      [...counts].filter(([, count]) => count > lengths.folder),
      [],
    );
  });

  // A chart is a table, also where a function builds it.
  const functions = code.filter((source) => !source.path.endsWith('.machine.ts'));
  refuseNodes(`a function has at most ${lengths.function} lines`, functions, (node, source) => {
    if (!ts.isFunctionLike(node) || !('body' in node) || node.body === undefined) return undefined;
    const end = source.tree.getLineAndCharacterOfPosition(node.end).line + 1;
    const count = end - lineOf(source, node) + 1;
    return count > lengths.function ? `a function of ${count} lines` : undefined;
  });
});

describe('form', () => {
  refuseNodes('no default export, no enum, no any, no non-null assertion', sources, (node) => {
    if (ts.isExportAssignment(node)) return 'default export';
    if (ts.canHaveModifiers(node) && node.modifiers?.some((each) => each.kind === ts.SyntaxKind.DefaultKeyword)) {
      return 'default export';
    }
    if (ts.isEnumDeclaration(node)) return 'enum';
    if (node.kind === ts.SyntaxKind.AnyKeyword) return 'any';
    return ts.isNonNullExpression(node) ? 'non-null assertion' : undefined;
  });

  const unfinished = new RegExp(`\\b(${['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX', 'HA' + 'CK'].join('|')})\\b`);
  refuse('nothing is left to be done', sources, (source) =>
    source.lines.flatMap((line, at) => (unfinished.test(line) ? [[at + 1, line.trim()] as const] : [])),
  );

  refuse('a file opens with a sentence on what lives there', sources, (source) =>
    /^(#!.*\n)?\/(\*\*|\/)\s/.test(source.text) ? [] : [[1, 'no opening sentence']],
  );

  refuse('no barrels, no utils', code, (source) => {
    const statements = source.tree.statements;
    const onlyPassesOn =
      statements.length > 0 && statements.every((each) => ts.isExportDeclaration(each) && each.moduleSpecifier);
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
