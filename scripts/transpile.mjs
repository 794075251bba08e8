/**
 * Compiles each source that is newer than its output, alone: no types are checked and no declarations written.
 * `--without-tests` leaves out test/. Oxc does it, which takes a tenth of the time that TypeScript would.
 */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { transformWithOxc } from 'vite';

// An import would first scan the whole compiler for its exports.
const ts = createRequire(import.meta.url)('typescript');
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const configFile = join(root, 'tsconfig.json');
const { config } = ts.readConfigFile(configFile, ts.sys.readFile);
// Tests import modules of the pages, which tsconfig.json excludes.
const { fileNames, options } = ts.parseJsonConfigFileContent({ ...config, exclude: ['**/*.tsx'] }, ts.sys, root);
// Alone, a file is not known to belong to a package of ES modules.
const compilerOptions = { ...options, module: 'ESNext', moduleResolution: 'Bundler' };
const target = config.compilerOptions.target.toLowerCase();

const written = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
/** This also rises when an older copy takes a file's place. */
const changed = (path) => statSync(path).ctimeMs;

const isLeftOut = (name) => process.argv.includes('--without-tests') && name.startsWith(join(root, 'test/'));

async function compile(fileName, output) {
  const source = ts.sys.readFile(fileName);
  const { code, map } = await transformWithOxc(source, fileName, { target, sourcemap: true });
  // For `using`, Oxc imports its helpers from a package. TypeScript writes them into the file.
  if (code.includes('@oxc-project/runtime')) return ts.transpileModule(source, { fileName, compilerOptions });
  return {
    outputText: `${code}//# sourceMappingURL=${basename(output)}.map\n`,
    sourceMapText: JSON.stringify(map),
  };
}

/** Otherwise an import of a source that was deleted or renamed would still work. */
function removeOrphans(folder) {
  const built = join(options.outDir, folder);
  if (!ts.sys.directoryExists(built)) return;
  for (const map of readdirSync(built, { recursive: true }).filter((name) => name.endsWith('.js.map'))) {
    const name = map.slice(0, -'.js.map'.length);
    if (ts.sys.fileExists(join(root, folder, `${name}.ts`))) continue;
    rmSync(join(built, `${name}.js`), { force: true });
    rmSync(join(built, map));
  }
}

config.include.forEach(removeOrphans);
for (const fileName of fileNames.filter((name) => !name.endsWith('.d.ts') && !isLeftOut(name))) {
  const output = join(options.outDir, relative(root, fileName)).replace(/ts$/, 'js');
  if (written(output) > Math.max(changed(fileName), changed(configFile))) continue;
  const { outputText, sourceMapText } = await compile(fileName, output).catch((error) => {
    process.stderr.write(`${stripVTControlCharacters(error.message)}\n`);
    process.exit(1);
  });
  ts.sys.writeFile(`${output}.map`, sourceMapText);
  ts.sys.writeFile(output, outputText);
}
