/** Compiles machines/raft/, and loads a fresh copy of it with changed code. No file is written. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire, SourceMap, type SourceMapPayload } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import ts from 'typescript6';
import * as xstate from 'xstate';
import type { withDirectSteps } from '../../machines/direct-steps.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import type { Check, Exports } from '../machines/raft/rules.js';

export const RAFT = 'machines/raft';

/** A file without its types, since Stryker skips whatever stands in `… as T`. */
export interface Script {
  /** The path of its source, below the folder that was read. */
  readonly file: string;
  readonly tree: ts.SourceFile;
  readonly map: SourceMap;
}

const target = ts.ScriptTarget.ES2023;

export const builtName = (file: string): string => file.replace(/ts$/, 'js');

export const raftFiles = (): string[] =>
  readdirSync(RAFT, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'));

export function readScripts(folder: string, files: readonly string[]): readonly Script[] {
  const compilerOptions = { target, module: ts.ModuleKind.ESNext, removeComments: true, sourceMap: true };
  return files.toSorted().map((file) => {
    const { outputText, sourceMapText = '' } = ts.transpileModule(readFileSync(join(folder, file), 'utf8'), {
      compilerOptions,
    });
    const tree = ts.createSourceFile(builtName(file), outputText, target, true);
    return { file, tree, map: new SourceMap(JSON.parse(sourceMapText) as SourceMapPayload) };
  });
}

/** Endless loops are found by counting their turns, which gives the same result on a busy machine. */
const TURNS_MAX = 200_000;

const countTurns: ts.TransformerFactory<ts.SourceFile> = (context) => (tree) => {
  const { factory } = context;
  const visit = (node: ts.Node): ts.Node => {
    const visited = ts.visitEachChild(node, visit, context);
    const isLoop = node.parent !== undefined && (ts.isWhileStatement(node.parent) || ts.isForStatement(node.parent));
    if (!isLoop || node !== node.parent.statement) return visited;
    const count = factory.createCallExpression(factory.createIdentifier('countTurn'), [], []);
    return factory.createBlock([factory.createExpressionStatement(count), visited as ts.Statement]);
  };
  return visit(tree) as ts.SourceFile;
};

export type Module = (exports: object, require: (path: string) => unknown, countTurn: () => void) => void;

export function compile(code: string): Module {
  const { outputText } = ts.transpileModule(code, {
    compilerOptions: { target, module: ts.ModuleKind.CommonJS },
    transformers: { before: [countTurns] },
  });
  return compileFunction(outputText, ['exports', 'require', 'countTurn']) as Module;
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
