/** Copies compiled files together with all that they import. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { parseSync, Visitor } from 'vite';
import { withoutMapComment } from './setup/sources.mjs';

/** What a module or its declarations import, or pass on. */
function importsOf(file, text) {
  const names = [];
  const add = ({ source }) => {
    if (typeof source?.value === 'string') names.push(source.value);
  };
  new Visitor({
    ImportDeclaration: add,
    ImportExpression: add,
    TSImportType: add,
    ExportAllDeclaration: add,
    ExportNamedDeclaration: add,
  }).visit(parseSync(file, text).program);
  return names;
}

/** `entries` are paths below `from`, of modules or of their declarations. Returns the packages that they need. */
export function copyImported(from, to, entries) {
  const files = new Set(entries);
  const packages = new Set();
  for (const file of files) {
    const text = readFileSync(join(from, file), 'utf8');
    const ending = file.endsWith('.d.ts') ? '.d.ts' : '.js';
    for (const name of importsOf(file, text)) {
      if (name.startsWith('.')) files.add(join(dirname(file), name).replace(/\.js$/, ending));
      else if (!isBuiltin(name)) packages.add(name.split('/', name.startsWith('@') ? 2 : 1).join('/'));
    }
    mkdirSync(join(to, dirname(file)), { recursive: true });
    writeFileSync(join(to, file), withoutMapComment(text));
  }
  return packages;
}
