/** `npm run bench -- --write`: replaces the results between the bench marks of a document. */
import { readFileSync, writeFileSync } from 'node:fs';

const begin = '<!-- bench: written by npm run bench -- --write -->';
const end = '<!-- end of bench -->';

export function writeIntoDocument(path: string, results: string): void {
  const text = readFileSync(path, 'utf8');
  const [from, to] = [text.indexOf(begin), text.indexOf(end)];
  if (from < 0 || to < from) throw new Error(`${path}: the marks ${begin} and ${end} are missing`);
  writeFileSync(path, `${text.slice(0, from + begin.length)}\n\n${results.trimEnd()}\n\n${text.slice(to)}`);
}
