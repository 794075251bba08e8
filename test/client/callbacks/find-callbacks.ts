/** Finds the client's calls, and the functions that a program can hand to them, by following the public types. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isInterfaceDeclaration, isParameterDeclaration, type Node } from 'typescript/ast';
import * as ts from 'typescript/sync';
import { compiler } from '../../support/compiler.js';

const root = fileURLToPath(new URL('../../../../', import.meta.url));

/** Who makes a value of a type. The parameters of a function are made by the other side. */
type Maker = 'client' | 'program';

interface Functions {
  /** The names of the callbacks, such as `ViewOptions.onInvalid` and `transact(apply)`. */
  readonly callbacks: readonly string[];
  /** The calls that take arguments, such as `Kv.put`, each with the names of its options. */
  readonly calls: ReadonlyMap<string, ReadonlySet<string>>;
}

export function findFunctions(entryFiles: readonly string[]): Functions {
  const paths = entryFiles.map((file) => join(root, file));
  using program = compiler.createProgram(paths, {
    lib: ['lib.esnext.d.ts'],
    types: [],
    module: ts.ModuleKind.NodeNext,
    strict: true,
  });
  const { checker } = program.getProject();
  const finder = new Finder(checker);
  for (const path of paths) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(path) as Node) as ts.Symbol;
    for (const exported of checker.getExportsOfModule(module)) {
      finder.visit(checker.getTypeOfSymbol(exported), exported.name, 'client');
    }
  }
  return finder.finish();
}

const isOurs = (symbol: ts.Symbol): boolean =>
  symbol.declarations.length === 0 || symbol.declarations.some(({ path }) => !path.includes('/node_modules/'));

class Finder {
  readonly #seen = { client: new Set<Node>(), program: new Set<Node>() };
  readonly #found = new Set<string>();
  readonly #calls = new Map<string, Set<string>>();
  readonly #parameters: (() => void)[] = [];

  constructor(private readonly checker: ts.Checker) {}

  /** Visits the parameters last, to know which of them are the client's own objects, such as a session. */
  finish(): Functions {
    for (const visit of this.#parameters) visit();
    return { callbacks: [...this.#found].sort(), calls: this.#calls };
  }

  visit(type: ts.Type, name: string, maker: Maker): void {
    if (type.isUnionType() || type.isIntersectionType()) {
      return type.getTypes().forEach((part) => this.visit(part, name, maker));
    }
    if (!type.isObjectType()) return;
    const symbol = type.getSymbol();
    if (symbol !== undefined && !isOurs(symbol) && type.isTypeReference()) {
      for (const item of this.checker.getTypeArguments(type)) this.visit(item, name, maker);
    }
    for (const signature of type.getCallSignatures()) this.#visitFunction(signature, name, maker);
    for (const property of type.getProperties()) if (isOurs(property)) this.#visitMember(property, name, maker);
  }

  #visitFunction(signature: ts.Signature, name: string, maker: Maker): void {
    if (maker === 'program') this.#found.add(name);
    for (const parameter of signature.getParameters()) {
      if (maker === 'program') this.#visitMember(parameter, name, 'client');
      else this.#noteParameter(parameter, name);
    }
    this.visit(signature.getReturnType(), `${name}()`, maker);
  }

  #noteParameter(parameter: ts.Symbol, call: string): void {
    this.#parameters.push(() => this.#visitMember(parameter, call, 'program'));
    const options = this.#calls.getOrInsert(call, new Set());
    if (!['options', 'records'].includes(parameter.name)) return;
    const type = this.checker.getNonNullableType(this.checker.getTypeOfSymbol(parameter));
    for (const { name } of type.getProperties()) options.add(name);
  }

  #visitMember(member: ts.Symbol, owner: string, maker: Maker): void {
    const node = member.declarations[0]?.resolve();
    if (node === undefined || this.#seen[maker].has(node) || this.#seen.client.has(node)) return;
    this.#seen[maker].add(node);
    const { parent } = node;
    const typeName = isInterfaceDeclaration(parent) ? parent.name.text : owner;
    const name = isParameterDeclaration(node) ? `${owner}(${member.name})` : `${typeName}.${member.name}`;
    this.visit(this.checker.getTypeOfSymbol(member), name, maker);
  }
}
