/** Runs the CommonJS files of quoratectl's bundle as `require` would, but with their cached code. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { openCodeCache } from './code-cache.js';

type Require = (name: string) => unknown;
type Wrapper = (exports: unknown, require: Require, module: object, filename: string) => void;

function launch(entry: string): void {
  const requirePackage: Require = createRequire(entry);
  const cache = openCodeCache(process.env, process.geteuid?.());
  const modules = new Map<string, { exports: unknown }>();
  const uncached: { path: string; source: Buffer; script: Script }[] = [];
  const requireAny: Require = (name) =>
    name.startsWith('./') ? load(join(dirname(entry), name)) : requirePackage(name);

  function load(path: string): unknown {
    const loaded = modules.get(path);
    if (loaded !== undefined) return loaded.exports;
    const module = { exports: {} };
    modules.set(path, module);
    const source = readFileSync(path);
    const wrapped = `(function (exports, require, module, __filename) {${source.toString()}\n})`;
    const script = new Script(wrapped, { filename: path, cachedData: cache?.read(path, source) });
    if (script.cachedDataRejected !== false) uncached.push({ path, source, script });
    (script.runInThisContext() as Wrapper)(module.exports, requireAny, module, path);
    return module.exports;
  }

  // V8 compiles a function at its first call, so the code is most complete at the end of a command that succeeded.
  process.once('exit', (exitCode) => {
    if (exitCode !== 0) return;
    for (const { path, source, script } of uncached) cache?.write(path, source, script.createCachedData());
  });
  load(entry);
}

// This module runs only as a file of that bundle.
launch(join(__dirname, 'main.cjs'));
