/** The code in documents: finds its blocks, and compiles programs as a user of the package does. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { compiler, describeProblems } from '../support/compiler.js';
import { blocks } from './blocks.js';

export const root = fileURLToPath(new URL('../../../', import.meta.url));

export const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** The lines that a program's comments promise: `console.log(…); // line`. A loop's lines are separated by ` | `. */
export const promisedBy = (program: string): readonly string[] =>
  [...program.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].flatMap(([, lines = '']) => lines.split(' | '));

/**
 * Compiles the sources, given by path, with the settings that `guide` recommends, and returns their folder. That is
 * inside the package, where its own name leads to its built types and code.
 */
export function compile(name: string, sources: ReadonlyMap<string, string>, guide = read('docs/client.md')): string {
  const folder = join(root, 'dist', 'test', 'programs', name);
  rmSync(folder, { recursive: true, force: true });
  for (const [path, source] of sources) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), source);
  }
  const [settings = ''] = blocks(guide, 'json');
  const { options, fileNames, errors } = compiler.parseJsonConfigFileContent(
    { ...(JSON.parse(settings) as object), files: [...sources.keys()] },
    { configDirectory: folder },
  );
  using program = compiler.createProgram(fileNames, { ...options, noUncheckedIndexedAccess: true });
  const problems = [
    ...errors,
    ...program.getProgramDiagnostics(),
    ...program.getSyntacticDiagnostics(),
    ...program.getGlobalDiagnostics(),
    ...program.getSemanticDiagnostics(),
    ...program.emit().diagnostics,
  ];
  assert.ok(problems.length === 0, describeProblems(problems));
  return folder;
}

/** Makes a compiled program connect to `server` in place of the default one. */
export function pointAt(file: string, server: string): string {
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll('nats://127.0.0.1:4222', server));
  return file;
}

/**
 * Runs a compiled program against `server`, and resolves with the lines that it prints. `report` is the only thing that
 * the client may log, and must.
 */
export async function run(file: string, server: string, report = /^/): Promise<readonly string[]> {
  pointAt(file, server);
  // With this variable, a program that uses node:test would report in the runner's binary format.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [file], { env, timeout: 120_000 }).catch(
    (error: Error & { readonly stdout: string }) => assert.fail(`${error.message}\n${error.stdout}`),
  );
  assert.match(stderr, report);
  assert.doesNotMatch(stderr.replace(report, ''), /quorate/i, `the client has warned in ${file}: ${stderr}`);
  return stdout.split('\n').slice(0, -1);
}
