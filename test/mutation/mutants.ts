/** The mutants of a script: those of Stryker, and smaller ones that leave out a field, a `± 1` or a bound. */
import * as ts from 'typescript/ast';
import { fieldsOf } from '../support/compiler.js';
import { RAFT, type Script } from './load.js';
import type { StrykerMutant } from './stryker.js';

export interface Mutant {
  /** Its file, its function and the change. It has no line number, so that a record outlasts other edits. */
  readonly name: string;
  readonly file: string;
  readonly line: number;
  /** The whole script with the change. */
  readonly code: () => string;
  /** Stryker's ids of the mutants in the changed code. A test that reaches one of them is likely to catch this one. */
  readonly ids: readonly string[];
}

interface Change {
  readonly node: ts.Node;
  readonly replacement: string;
  /** By default, the code before and after. */
  readonly words?: string;
}

const ancestorsOf = (node: ts.Node): readonly ts.Node[] =>
  ts.isSourceFile(node) ? [] : [node.parent, ...ancestorsOf(node.parent)];

const isInFunction = (node: ts.Node): boolean => ancestorsOf(node).some(ts.isFunctionLike);

function short(code: string): string {
  const line = code.replace(/\s+/g, ' ');
  return line.length <= 70 ? line : `${line.slice(0, 40)}…${line.slice(-29)}`;
}

const contextFields = fieldsOf(`${RAFT}/context.ts`, 'RaftContext');

/** An object that lists changes, to a copy or to the context. Any other would not compile without one of its fields. */
function isUpdate(node: ts.Node): node is ts.ObjectLiteralExpression {
  if (!ts.isObjectLiteralExpression(node) || !isInFunction(node)) return false;
  const { properties } = node;
  if (properties.length < 2 || properties.length >= contextFields.length - 1) return false;
  const isOfContext = properties.every((each) =>
    contextFields.includes(ts.getNameOfDeclaration(each)?.getText() ?? ''),
  );
  return isOfContext || properties.some(ts.isSpreadAssignment);
}

/** Stryker only empties a whole object, and only turns `+` into `-` and `min` into `max`. */
function omissionsIn(node: ts.Node): readonly Change[] {
  if (isUpdate(node)) {
    return node.properties.map((omitted) => {
      const others = node.properties.filter((each) => each !== omitted).map((each) => each.getText());
      return { node, replacement: `{ ${others.join(', ')} }`, words: `without ${short(omitted.getText())}` };
    });
  }
  if (ts.isBinaryExpression(node) && /^[+-]$/.test(node.operatorToken.getText()) && node.right.getText() === '1') {
    return [{ node, replacement: node.left.getText() }];
  }
  if (ts.isCallExpression(node) && /^Math\.(min|max)$/.test(node.expression.getText())) {
    return node.arguments.map((argument) => ({ node, replacement: argument.getText() }));
  }
  return [];
}

/**
 * Descriptions and the texts of errors decide nothing. An assertion is only taken out whole. The compiler refuses a
 * string in a list of effects, and a `.` in the place of `?.`.
 */
function isLeftOut({ node, replacement }: Change): boolean {
  if (replacement === '["Stryker was here"]') return true;
  if (replacement.replaceAll('?.', '.') === node.getText().replaceAll('?.', '.')) return true;
  return [node, ...ancestorsOf(node)].slice(0, -1).some((each) => {
    const { parent } = each;
    if (ts.isPropertyAssignment(parent)) return parent.name.getText() === 'description';
    if (ts.isNewExpression(parent)) return parent.expression.getText().endsWith('Error');
    const isAssertion = ts.isCallExpression(parent) && parent.expression.getText() === 'invariant';
    return isAssertion && !(node === parent.arguments[0] && replacement === 'true');
  });
}

/** The top-level declaration around the node, and the keys that lead to it in a table such as the chart. */
function placeOf(node: ts.Node): string {
  const outside = ancestorsOf(node).toReversed();
  const [declaration] = outside.filter((each) => ts.isFunctionDeclaration(each) || ts.isVariableDeclaration(each));
  const keys = outside.filter(ts.isPropertyAssignment).filter((each) => !isInFunction(each));
  return [declaration, ...keys].map((each) => each?.name?.getText()).join('.');
}

function wordsOf({ node, replacement, words }: Change): string {
  const key = ts.isPropertyAssignment(node.parent) ? `${node.parent.name.getText()}: ` : '';
  return words ?? `${key}${short(node.getText())} → ${short(replacement)}`;
}

export function mutantsOf({ file, tree, map }: Script, strykers: readonly StrykerMutant[]): readonly Mutant[] {
  const found = strykers.map(({ id, location: { start, end }, replacement }) => ({
    id,
    start: tree.getPositionOfLineAndCharacter(start.line, start.column),
    end: tree.getPositionOfLineAndCharacter(end.line, end.column),
    replacement,
  }));
  const changes: Change[] = [];
  const unplaced = new Set(found);
  const visit = (node: ts.Node): void => {
    const here = [...unplaced].filter(({ start, end }) => end === node.end && start === node.getStart());
    for (const each of here) unplaced.delete(each);
    changes.push(...here.map(({ replacement }) => ({ node, replacement })), ...omissionsIn(node));
    node.forEachChild(visit);
  };
  tree.forEachChild(visit);
  if (unplaced.size > 0) throw new Error(`${unplaced.size} of Stryker's mutants match no expression in ${file}`);

  const counts = new Map<string, number>();
  return changes
    .filter((change) => !isLeftOut(change))
    .map((change) => {
      const { node, replacement } = change;
      const name = `${file} ${placeOf(node)}: ${wordsOf(change)}`;
      const count = (counts.get(name) ?? 0) + 1;
      counts.set(name, count);
      const { line, character } = tree.getLineAndCharacterOfPosition(node.getStart());
      const origin = map.findEntry(line, character);
      const inserted = ts.isExpression(node) ? `(${replacement})` : replacement;
      return {
        name: count === 1 ? name : `${name} (${count})`,
        file,
        line: 'originalLine' in origin ? origin.originalLine + 1 : 1,
        code: () => tree.text.slice(0, node.getStart()) + inserted + tree.text.slice(node.end),
        ids: found.filter(({ start, end }) => start >= node.getStart() && end <= node.end).map(({ id }) => id),
      };
    });
}
