/** The counter of docs/actors-step-by-step.md compiles once the lesson's steps have given it a name and messages. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { createFileSystemLayer } from 'typescript/fs';
import { compiler, describeProblems } from '../support/compiler.js';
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

  const { options } = compiler.parseConfigFile(join(root, 'tsconfig.json'));
  using snapshot = compiler.createSnapshot({
    fileSystem: createFileSystemLayer([...edited]),
    createPrograms: [{ rootFiles: [counterFile], compilerOptions: options }],
  });
  const [program] = snapshot.operation.createdPrograms;
  assert.equal(describeProblems(program.getSemanticDiagnostics([...edited.keys()])), '');
});
