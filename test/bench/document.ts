/** `npm run bench -- --write`: replaces the results between the marks of one block of a page in docs/. */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const end = '<!-- end of bench -->';

/** Without results the block stays as it is. */
export function writeIntoDocument(page: string, block: string, results: string): void {
  if (results === '') return;
  const path = fileURLToPath(new URL(`../../../docs/${page}`, import.meta.url));
  const begin = `<!-- bench, ${block}: written by npm run bench -- --write -->`;
  const text = readFileSync(path, 'utf8');
  const from = text.indexOf(begin);
  const to = text.indexOf(end, from);
  if (from < 0 || to < 0) throw new Error(`${path}: the marks ${begin} and ${end} are missing`);
  writeFileSync(path, `${text.slice(0, from + begin.length)}\n\n${results.trimEnd()}\n\n${text.slice(to)}`);
}
