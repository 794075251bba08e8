/** Copies compiled files together with all that they import. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { withoutMapComment } from './setup/sources.mjs';

// An import would first scan the whole compiler for its exports.
const ts = createRequire(import.meta.url)('typescript6');

/** `entries` are paths below `from`, of modules or of their declarations. Returns the packages that they need. */
export function copyImported(from, to, entries) {
  const files = new Set(entries);
  const packages = new Set();
  for (const file of files) {
    const text = readFileSync(join(from, file), 'utf8');
    const ending = file.endsWith('.d.ts') ? '.d.ts' : '.js';
    for (const { fileName } of ts.preProcessFile(text).importedFiles) {
      if (fileName.startsWith('.')) files.add(join(dirname(file), fileName).replace(/\.js$/, ending));
      else if (!isBuiltin(fileName)) packages.add(fileName.split('/', fileName.startsWith('@') ? 2 : 1).join('/'));
    }
    mkdirSync(join(to, dirname(file)), { recursive: true });
    writeFileSync(join(to, file), withoutMapComment(text));
  }
  return packages;
}
