/** Lets Node.js keep quoratectl's compiled code between runs. It would otherwise choose the shared /tmp. */
const { existsSync, lstatSync, mkdirSync, statSync } = require('node:fs');
const { enableCompileCache } = require('node:module');
const { dirname, isAbsolute, join } = require('node:path');

const WRITABLE_BY_OTHERS = 0o022;

/** Creates no home, and nothing in another user's directory: `sudo` may keep its caller's HOME. */
function isPrivate(directory, user) {
  for (const each of [dirname(directory), directory]) {
    if (!existsSync(each) && statSync(dirname(each)).uid === user) mkdirSync(each, { mode: 0o700 });
  }
  const { uid, mode } = lstatSync(directory);
  return uid === user && (mode & WRITABLE_BY_OTHERS) === 0;
}

const { XDG_CACHE_HOME = '', HOME = '', NODE_DISABLE_COMPILE_CACHE } = process.env;
const directory = join(isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : join(HOME, '.cache'), 'quoratectl');
try {
  // [safety] V8 runs cached code unverified, so nobody else may be able to write it.
  const isUsable = !NODE_DISABLE_COMPILE_CACHE && isAbsolute(directory) && isPrivate(directory, process.geteuid());
  if (isUsable) enableCompileCache(directory);
} catch {
  // Without a home that can be written, commands only start more slowly.
}
