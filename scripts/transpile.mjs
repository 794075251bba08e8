/**
 * Compiles each source that has changed, alone: no types are checked and no declarations written.
 * `--without-tests` leaves out test/. Oxc does it, which is faster than TypeScript.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import {
  inRoot,
  listSources,
  outputOf,
  readJson,
  readStamp,
  remove,
  removeOrphans,
  settings,
  stamps,
  versionOf,
  writeStamp,
} from './setup/sources.mjs';

const target = readJson('tsconfig.json').compilerOptions.target.toLowerCase();

const isLeftOut = (path) =>
  path.endsWith('.d.ts') || (process.argv.includes('--without-tests') && path.startsWith('test/'));

async function build(source, output) {
  // Loading the compiler takes longer than compiling a few files, so it is loaded only when it is needed.
  const { transformWithOxc } = await import('vite');
  const options = { target, sourcemap: true };
  const { code, map } = await transformWithOxc(readFileSync(source, 'utf8'), source, options).catch((error) => {
    process.stderr.write(`${stripVTControlCharacters(error.message)}\n`);
    process.exit(1);
  });
  mkdirSync(dirname(output), { recursive: true });
  writeFileSync(`${output}.map`, JSON.stringify({ ...map, sources: [relative(dirname(output), source)] }));
  writeFileSync(output, `${code}//# sourceMappingURL=${basename(output)}.map\n`);
}

const sources = listSources();
const compiled = new Set(readStamp(stamps.compiled).split('\n'));
const current = settings.map(versionOf);
if (!current.every((version) => compiled.has(version))) compiled.clear();

removeOrphans(sources);
for (const source of sources) {
  const version = versionOf(source);
  const output = inRoot(outputOf(source));
  if (!compiled.has(version)) {
    if (isLeftOut(source)) continue;
    // The output is no longer tsc's.
    remove(stamps.checked, stamps.package);
    await build(inRoot(source), output);
  } else if (!isLeftOut(source) && !existsSync(output)) {
    await build(inRoot(source), output);
  }
  current.push(version);
}
writeStamp(stamps.compiled, current.join('\n'));
