/** Compiles each source that is newer than its output, alone: no types are checked and no declarations written. */
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

// An import would first scan the whole compiler for its exports.
const ts = createRequire(import.meta.url)('typescript');
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const configFile = join(root, 'tsconfig.json');
const { config } = ts.readConfigFile(configFile, ts.sys.readFile);
const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, root);
// Alone, a file is not known to belong to a package of ES modules.
const compilerOptions = { ...options, module: 'ESNext', moduleResolution: 'Bundler' };
const host = ts.createCompilerHost(options);

const modified = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

for (const fileName of fileNames.filter((name) => !name.endsWith('.d.ts'))) {
  const output = join(options.outDir, relative(root, fileName)).replace(/ts$/, 'js');
  if (modified(output) > Math.max(modified(fileName), modified(configFile))) continue;
  const result = ts.transpileModule(ts.sys.readFile(fileName), { fileName, compilerOptions, reportDiagnostics: true });
  if (result.diagnostics.length > 0) {
    process.stderr.write(ts.formatDiagnostics(result.diagnostics, host));
    process.exit(1);
  }
  ts.sys.writeFile(`${output}.map`, result.sourceMapText);
  ts.sys.writeFile(output, result.outputText);
}
