/**
 * The steps of the build. Each notes the versions of its inputs and removes its stamp before it begins, and writes the
 * stamp when it has succeeded. So a step is repeated after an interruption, and after an edit while it ran.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { fail, report, run } from './commands.mjs';
import {
  filesIn,
  inRoot,
  listSources,
  outputOf,
  readStamp,
  remove,
  removeOrphans,
  stamps,
  versionsOf,
  withoutMapComment,
  writeStamp,
} from './sources.mjs';

const tsc = 'node_modules/typescript/bin/tsc';
const declarations = 'dist/client/index.d.ts';
const isOfPage = (path) => /^\w+\/page\//.test(path);
const listModules = () => listSources().filter((path) => !path.startsWith('test/') && !isOfPage(path));
const bundleOutput = 'dist/bundle/ctl/main.js';

/**
 * Whether no source of the programs is newer than their build. Unlike the stamps' versions, this survives `npm prune`,
 * which rewrites the lock, and a copy to another machine or into an image.
 */
export function hasRecentPrograms() {
  if (![stamps.bundle, stamps.page, bundleOutput].every((path) => existsSync(inRoot(path)))) return false;
  const dateOf = (path) => statSync(inRoot(path)).mtimeMs;
  const isAfter = (stamp, paths) => Math.max(...paths.map(dateOf)) <= dateOf(stamp);
  return isAfter(stamps.bundle, listModules()) && isAfter(stamps.page, filesIn('inspector/page'));
}

/** `rm -r dist/*` leaves the stamps, so one of the step's outputs must be there too. */
const isCurrent = (stamp, versions, output) => readStamp(stamp) === versions && existsSync(inRoot(output));

export const transpile = (...flags) => node('the sources', 'scripts/transpile.mjs', ...flags);

/** Checks the types, and writes their declarations. */
export async function compileAll() {
  const versions = versionsOf(listSources());
  if (isCurrent(stamps.checked, versions, declarations)) return;
  report('building (tsc)');
  // tsc writes a page's module only if another source imports it.
  remove(...listSources().filter(isOfPage).map(outputOf));
  await compile('tsconfig.json');
  writeStamp(stamps.compiled, versions);
  writeStamp(stamps.checked, versions);
}

/** npm asks twice when it installs from a git URL. */
export async function compilePackage() {
  const versions = versionsOf(listSources());
  if ([stamps.checked, stamps.package].some((stamp) => isCurrent(stamp, versions, declarations))) return;
  report('building the package (tsc)');
  await compile('scripts/package.tsconfig.json');
  for (const source of listSources()) removeMapComment(inRoot(outputOf(source)));
  writeStamp(stamps.package, versions);
}

/** The modules' maps only serve to build those of the bundle. */
function removeMapComment(file) {
  if (existsSync(file)) writeFileSync(file, withoutMapComment(readFileSync(file, 'utf8')));
}

function compile(project) {
  remove(stamps.compiled, stamps.checked, stamps.package);
  removeOrphans(listSources());
  return node('the sources', tsc, '-p', project);
}

export function bundle() {
  const scripts = ['bundle', 'bundler', 'variants', 'copy-imported'].map((name) => `scripts/${name}.mjs`);
  return runIfOutdated('the programs', 'scripts/bundle.mjs', {
    // A cluster may be running from the bundle, so an edit to a test must not replace it.
    inputs: [...listModules().map(outputOf), ...scripts],
    output: bundleOutput,
    stamp: stamps.bundle,
  });
}

export function buildPage() {
  return runIfOutdated("the inspector's page", 'scripts/build-page.mjs', {
    inputs: [...['inspector', 'doctor', 'machines', 'common'].flatMap(filesIn), 'scripts/build-page.mjs'],
    output: 'dist/inspector/page/index.html',
    stamp: stamps.page,
  });
}

async function runIfOutdated(what, script, { inputs, output, stamp }) {
  const versions = versionsOf(inputs);
  if (isCurrent(stamp, versions, output)) return;
  report(`building ${what}`);
  remove(stamp);
  await node(what, script);
  writeStamp(stamp, versions);
}

async function node(what, ...args) {
  const isBuilt = await run(process.execPath, args);
  if (isBuilt) return;
  // A damaged package may be the cause, so the next set-up examines them.
  remove(stamps.installed);
  fail(`${what} could not be built.`);
}
