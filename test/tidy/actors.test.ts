/** Actors share no more than actors/README.md says. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as ts from 'typescript/ast';
import { fieldsOf, parse } from '../support/compiler.js';

const actors = new URL('../../../actors/', import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, actors), 'utf8');

/** The names by which an actor reaches an object that others have too. */
const shared = new Set([
  ...['input', 'ports', 'services', 'owner', 'statusNow', 'raftNow', 'membersNow', 'archiveNow', 'viewOf'],
  ...fieldsOf('actors/shared/ports.ts', 'NodePorts'),
  ...fieldsOf('actors/shared/services/services.ts', 'NodeServices'),
]);

function targetOf(node: ts.Node): ts.Node | undefined {
  if (ts.isPostfixUnaryExpression(node)) return node.operand;
  if (!ts.isBinaryExpression(node)) return undefined;
  const { kind } = node.operatorToken;
  return kind >= ts.SyntaxKind.FirstAssignment && kind <= ts.SyntaxKind.LastAssignment ? node.left : undefined;
}

/** The object of which this node assigns a field. */
function changedBy(node: ts.Node): ts.Node | undefined {
  if (ts.isCallExpression(node) && node.expression.getText() === 'Object.assign') return node.arguments[0];
  const target = targetOf(node);
  return target !== undefined && ts.isPropertyAccessExpression(target) ? target.expression : undefined;
}

/** The counters of metrics and of traffic are there to be added to. */
const isCounter = (name: string): boolean => name === 'counts' || name === 'loadOf';

function sharedAssignments(text: string): readonly string[] {
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const names: readonly string[] = changedBy(node)?.getText().split(/\W+/) ?? [];
    if (names.some((name) => shared.has(name)) && !names.some(isCounter)) found.push(node.getText());
    node.forEachChild(visit);
  };
  visit(parse('file.ts', text));
  return found;
}

test('no actor assigns a field of its input, of a port or of a service', () => {
  const paths = readdirSync(actors, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'));
  const found = paths.flatMap((path) => sharedAssignments(read(path)).map((text) => `${path}: ${text}`));
  assert.deepEqual(found, []);
});

test('the checker finds such assignments', () => {
  const bad = ['input.handlers.stats = null', 'hub.rates.watchers ??= list', 'Object.assign(kv, { observer })'];
  assert.deepEqual(sharedAssignments([...bad, 'hub.term = 1', 'vitals.counts.puts++'].join('\n')), bad);
});

/** The files that take a write from its arrival to its response. */
const WRITE_PATH =
  /^(raft|log|apply|state|lease-ticker|requests\/(admission|auth|limits|rounds|writes))\/|^requests\/requests/;

test("the actors on a write's path read no other actor's state, except to describe themselves", () => {
  const paths = readdirSync(actors, { recursive: true, encoding: 'utf8' });
  const onPath = paths.filter((path) => WRITE_PATH.test(path) && path.endsWith('.ts') && !path.endsWith('-summary.ts'));
  assert.ok(onPath.includes('requests/admission/checks.ts'));
  const readers = onPath.filter((path) =>
    /\b(\w+Now|viewOf)\((this\.|context\.)*system\b/.test(read(path).replaceAll('flushNow', '')),
  );
  assert.deepEqual(readers, []);
});

test('the four main actors name, above `handle`, every message that they post and its receiver', () => {
  for (const actor of ['log', 'apply', 'lease-ticker', 'watch-hub']) {
    const listed = /\* Sends[^/]*\/\n {2}handle/.exec(read(`${actor}/${actor}.ts`))?.[0] ?? '';
    const code = readdirSync(new URL(actor, actors)).map((file) => read(`${actor}/${file}`));
    const posts = [...code.join().matchAll(/post\w*\([\w.]+, '(\w+)', \{\s+type: '([\w.]+)'/g)];
    assert.notEqual(posts.length, 0);
    for (const [, to, type] of posts) assert.match(listed, new RegExp(`\`${to}\`.*\`${type}\``));
  }
});
