/** Compiles machines/raft/, and loads a fresh copy of it with changed code. No file is written. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire, SourceMap, type SourceMapPayload } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { isForStatement, isWhileStatement, type Node, type SourceFile } from 'typescript/ast';
import { ModuleKind, ScriptTarget } from 'typescript/sync';
import * as xstate from 'xstate';
import type { withDirectSteps } from '../../machines/direct-steps.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import type { Check, Exports } from '../machines/raft/rules.js';
import { compiler, parse, transpile } from '../support/compiler.js';

export const RAFT = 'machines/raft';

/** A file without its types, since Stryker skips whatever stands in `… as T`. */
export interface Script {
  /** The path of its source, below the folder that was read. */
  readonly file: string;
  readonly tree: SourceFile;
  readonly map: SourceMap;
}

export const builtName = (file: string): string => file.replace(/ts$/, 'js');

export const raftFiles = (): string[] =>
  readdirSync(RAFT, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));

export function readScripts(folder: string, files: readonly string[]): readonly Script[] {
  const compilerOptions = {
    target: ScriptTarget.ESNext,
    module: ModuleKind.ESNext,
    removeComments: true,
    sourceMap: true,
  };
  return files.toSorted().map((file) => {
    const source = readFileSync(join(folder, file), 'utf8');
    const { outputText, sourceMapText = '' } = compiler.transpileModule(source, { compilerOptions });
    const tree = parse(builtName(file), outputText);
    return { file, tree, map: new SourceMap(JSON.parse(sourceMapText) as SourceMapPayload) };
  });
}

/** Endless loops are found by counting their turns, which gives the same result on a busy machine. */
const TURNS_MAX = 200_000;

function withCountedTurns(code: string): string {
  const insertions: { readonly at: number; readonly text: string }[] = [];
  const visit = (node: Node): void => {
    if (isWhileStatement(node) || isForStatement(node)) {
      insertions.push({ at: node.statement.pos, text: '{ countTurn();' }, { at: node.statement.end, text: '}' });
    }
    node.forEachChild(visit);
  };
  visit(parse('module.js', code));
  const lastFirst = insertions.sort((a, b) => b.at - a.at);
  return lastFirst.reduce((changed, { at, text }) => changed.slice(0, at) + text + changed.slice(at), code);
}

export type Module = (exports: object, require: (path: string) => unknown, countTurn: () => void) => void;

export function compile(code: string): Module {
  const commonJs = transpile(withCountedTurns(code), ModuleKind.CommonJS);
  return compileFunction(commonJs, ['exports', 'require', 'countTurn']) as Module;
}

export const requireBuilt = createRequire(import.meta.url);

const DIRECT_STEPS = '../direct-steps.js';
const directSteps = compile(readFileSync(join('dist', RAFT, DIRECT_STEPS), 'utf8'));

/** The chart takes direct steps, as in a node. That is several times faster. */
function chartOf(exportsOf: (name: string) => object): RaftMachine {
  const { raftChart } = exportsOf('raft.machine.js') as { raftChart: RaftMachine };
  const direct = exportsOf(DIRECT_STEPS) as { withDirectSteps: typeof withDirectSteps };
  const provide: RaftMachine['provide'] = (parts) => direct.withDirectSteps(raftChart.provide(parts), () => false);
  return Object.create(raftChart, { provide: { value: provide } }) as RaftMachine;
}

/** Returns a function that runs a test on the chart of these modules, which are listed by their built names. */
export function load(modules: ReadonlyMap<string, Module>): (test: Check) => void {
  let turns = 0;
  const countTurn = (): void => {
    turns += 1;
    if (turns > TURNS_MAX) throw new Error(`the chart's loops took more than ${TURNS_MAX} turns in one test`);
  };
  const loaded = new Map<string, object>();
  const exportsOf = (name: string): object => {
    const module = name === DIRECT_STEPS ? directSteps : modules.get(name);
    if (module === undefined) return requireBuilt(resolve('dist', RAFT, name)) as object;
    if (!loaded.has(name)) {
      const exports = {};
      loaded.set(name, exports);
      const nameOf = (path: string): string => relative(RAFT, join(RAFT, dirname(name), path));
      module(exports, (path) => (path === 'xstate' ? xstate : exportsOf(nameOf(path))), countTurn);
    }
    return loaded.get(name) as object;
  };
  const chart = chartOf(exportsOf);
  const exported = { ...exportsOf('raft.machine.js'), ...exportsOf('setup.js') } as Exports;
  return (test) => {
    turns = 0;
    test(chart, exported);
  };
}
