/** `await using` needs no particular `lib`, no Node.js types, and no `Symbol.asyncDispose` of the runtime. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { ModuleKind, ScriptTarget } from 'typescript/sync';
import { compiler, describeProblems, transpile } from '../../../support/compiler.js';
import { temporaryDirectory } from '../../../support/directories.js';

const built = (name: string): string => fileURLToPath(new URL(`../../../../client/${name}.js`, import.meta.url));

test('a program compiles with an older lib and without Node’s types', () => {
  const folder = temporaryDirectory();
  const file = join(folder, 'program.mts');
  writeFileSync(
    file,
    `import { connect, createMutex, openSession } from ${JSON.stringify(built('index'))};
    await using client = await connect();
    await using session = await openSession(client);
    await using held = await createMutex(session, 'lock').acquire();`,
  );
  using program = compiler.createProgram([file], {
    lib: ['lib.es2020.d.ts', 'lib.dom.d.ts'],
    types: [],
    target: ScriptTarget.ES2020,
    module: ModuleKind.NodeNext,
    strict: true,
  });
  assert.equal(describeProblems(program.getSemanticDiagnostics(file)), '');
});

test('down-levelled code disposes in a context to which Node.js has not added the symbol', async () => {
  const source = `${readFileSync(built('convert/disposable'), 'utf8')}
    export async function run() {
      let closed = false;
      { await using handle = disposable({}, async () => { closed = true; }); }
      return closed;
    }`;
  const exports: { run?: () => Promise<boolean> } = {};
  runInNewContext(transpile(source, ModuleKind.CommonJS, ScriptTarget.ES2020), { exports });
  assert.equal(await exports.run?.(), true);
});
