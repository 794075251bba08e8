/**
 * Compiles each source that has changed, alone: no types are checked and no declarations written.
 * `--without-tests` leaves out test/. Oxc does it, which takes a tenth of the time that TypeScript would.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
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

const { compilerOptions } = readJson('tsconfig.json');
const target = compilerOptions.target.toLowerCase();

const isLeftOut = (path) =>
  path.endsWith('.d.ts') || (process.argv.includes('--without-tests') && path.startsWith('test/'));

/** Each compiler is loaded only when it is needed, because that takes longer than compiling a few files. */
async function compile(fileName, output) {
  const source = readFileSync(fileName, 'utf8');
  const { transformWithOxc } = await import('vite');
  const { code, map } = await transformWithOxc(source, fileName, { target, sourcemap: true });
  if (!code.includes('@oxc-project/runtime'))
    return { code: `${code}//# sourceMappingURL=${basename(output)}.map\n`, map };

  // For `using`, Oxc imports its helpers from a package. TypeScript writes them into the file.
  const ts = createRequire(import.meta.url)('typescript');
  // Alone, a file is not known to belong to a package of ES modules.
  const asModule = { ...compilerOptions, module: 'ESNext', moduleResolution: 'Bundler' };
  const { outputText, sourceMapText } = ts.transpileModule(source, { fileName, compilerOptions: asModule });
  return { code: outputText, map: JSON.parse(sourceMapText) };
}

async function build(source, output) {
  const { code, map } = await compile(source, output).catch((error) => {
    process.stderr.write(`${stripVTControlCharacters(error.message)}\n`);
    process.exit(1);
  });
  mkdirSync(dirname(output), { recursive: true });
  writeFileSync(`${output}.map`, JSON.stringify({ ...map, sources: [relative(dirname(output), source)] }));
  writeFileSync(output, code);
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
