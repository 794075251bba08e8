/** The counter of docs/actors-step-by-step.md compiles once the lesson's steps have given it a name and messages. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import ts from 'typescript6';
import { blocks } from './blocks.js';
import { read, root } from './documents.js';

test("the lesson's counter fits today's actors", () => {
  const lesson = read('docs/actors-step-by-step.md');
  const counter = blocks(lesson, 'ts').find((block) => block.includes('class Counter')) ?? assert.fail('no counter');
  const address = /^ +readonly counter: .*$/m.exec(lesson)?.[0] ?? assert.fail('no line for MessagesByActor');
  const addresses = 'actors/shared/messages/addresses.ts';
  const apply = 'actors/shared/messages/apply.ts';
  const counterFile = join(root, 'actors/counter/counter.ts');
  const edited = new Map([
    [counterFile, counter],
    [join(root, addresses), read(addresses).replace('interface MessagesByActor {', `$&\n${address}`)],
    [join(root, apply), read(apply).replace('type Subscriber =', "$& 'counter' |")],
  ]);

  const { compilerOptions } = JSON.parse(read('tsconfig.json')) as { readonly compilerOptions: unknown };
  const { options } = ts.convertCompilerOptionsFromJson(compilerOptions, root);
  const host = { ...ts.createCompilerHost(options) };
  host.getSourceFile = (path, version) =>
    ts.createSourceFile(path, edited.get(path) ?? ts.sys.readFile(path) ?? '', version);
  const program = ts.createProgram([counterFile], options, host);
  const problems = [...edited.keys()].flatMap((path) => program.getSemanticDiagnostics(program.getSourceFile(path)));
  assert.equal(ts.formatDiagnostics(problems, host), '');
});
