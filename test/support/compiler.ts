/** TypeScript's compiler. It runs in a child process, which holds up no test and ends with this process. */
import { readFileSync } from 'node:fs';
import { getNameOfDeclaration, isInterfaceDeclaration, type SourceFile } from 'typescript/ast';
import { API, type Diagnostic, formatDiagnostics, ModuleKind, ScriptTarget } from 'typescript/sync';

export const compiler = new API();

/** The ending of `path` chooses the language. The tree is a copy, which outlasts the compiler's own. */
export function parse(path: string, text: string): SourceFile {
  using parsed = compiler.createSourceFile(path, text);
  return parsed.sourceFile;
}

/** The names of the members of an interface. `path` begins at the project's root. */
export function fieldsOf(path: string, type: string): readonly string[] {
  const { statements } = parse(path, readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8'));
  const declared = statements.filter(isInterfaceDeclaration).find(({ name }) => name.text === type);
  if (declared === undefined) throw new Error(`${path} declares no interface ${type}`);
  return declared.members.map((member) => getNameOfDeclaration(member)?.getText() ?? '');
}

/** JavaScript for the TypeScript in `source`. No types are checked. */
export const transpile = (source: string, module = ModuleKind.ESNext, target = ScriptTarget.ESNext): string =>
  compiler.transpileModule(source, { compilerOptions: { module, target } }).outputText;

/** The compiler's messages, or '' if there are none. */
export const describeProblems = (problems: readonly Diagnostic[]): string => formatDiagnostics(problems, compiler);
