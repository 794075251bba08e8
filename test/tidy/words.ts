/** Finds metaphors in names and comments where the field has a word of its own. */
import ts from 'typescript';
import { refusedInNames, refusedWords, releasedNames } from './rules.js';
import { lineOf, type Source, visitAll } from './sources.js';

type Finding = readonly [line: number, text: string];

const wordsOf = (text: string): readonly string[] =>
  text
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .toLowerCase()
    .split(/[^a-z]+/);

const adviceFor = (text: string, refused: ReadonlyMap<string, string>): readonly string[] =>
  wordsOf(text).flatMap((word) => {
    const better = refused.get(word) ?? refused.get(word.replace(/s$/, ''));
    return better === undefined ? [] : [`'${word}' in ${text.trim()}: write ${better}`];
  });

export function refusedNames(source: Source): readonly Finding[] {
  const refused = source.path.startsWith('test/') ? refusedWords : new Map([...refusedWords, ...refusedInNames]);
  const released = releasedNames.flatMap(({ files, names }) => (files.test(source.path) ? names : []));
  const found: Finding[] = [];
  const seen = new Set<string>();
  visitAll(source, (node) => {
    if (!ts.isMemberName(node) || seen.has(node.text) || (isProperty(node) && released.includes(node.text))) return;
    seen.add(node.text);
    found.push(...adviceFor(node.text, refused).map((advice): Finding => [lineOf(source, node), advice]));
  });
  return found;
}

/** Released names are all names of properties: no variable, function or type needs one. */
function isProperty(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isBindingElement(parent)) return parent.propertyName === node;
  const hasName = ts.isPropertyAccessExpression(parent) || ts.isPropertyAssignment(parent) || ts.isTypeElement(parent);
  return hasName && parent.name === node;
}

/** Text in backticks is a quotation, and is not judged. */
export const refusedInComments = (source: Source): readonly Finding[] =>
  source.lines.flatMap((line, at) => {
    const comment = /(?:^\s*\* |\/\*\* |(?:^|\s)\/\/ )(.*)/.exec(line)?.[1] ?? '';
    return adviceFor(comment.replace(/`[^`]*`/g, '…'), refusedWords).map((advice): Finding => [at + 1, advice]);
  });
