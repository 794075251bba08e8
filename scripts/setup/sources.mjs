/** The clone's sources, and the stamps that say from which versions of them something was built. */
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
export const inRoot = (...parts) => join(root, ...parts);
export const readJson = (path) => JSON.parse(readFileSync(inRoot(path), 'utf8'));

export const sourceFolders = readJson('tsconfig.json').include;
/** A change to one of these outdates all that is built. */
export const settings = ['tsconfig.json', 'package.json', 'package-lock.json'];

export const stamps = {
  installed: 'node_modules/.installed',
  /** The modules in dist/ with their maps, from either compiler. */
  compiled: 'dist/.compiled',
  /** tsc's build of everything. */
  checked: 'dist/.built',
  /** tsc's build of the package. */
  package: 'dist/.package-built',
  bundle: 'dist/.bundled',
  page: 'dist/.page-built',
};

/** Paths from the root. Hidden files, such as an editor's, are left out. */
export function filesIn(folder) {
  if (!existsSync(inRoot(folder))) return [];
  return readdirSync(inRoot(folder), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && name !== 'node_modules')
    .flatMap((entry) => (entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : `${folder}/${entry.name}`));
}

export const listSources = () => sourceFolders.flatMap(filesIn).filter((path) => path.endsWith('.ts'));
export const outputOf = (source) => `dist/${source.replace(/\.ts$/, '.js')}`;

/**
 * Versions are only compared for equality, as in git's index, so a wrong clock does no harm. The time of the status
 * change also shows an edit that keeps the file's date.
 */
export function versionOf(path) {
  const status = statSync(inRoot(path), { throwIfNoEntry: false });
  return status === undefined ? `${path} missing` : `${path} ${status.size} ${status.mtimeMs} ${status.ctimeMs}`;
}

export const versionsOf = (paths) => [...settings, ...paths].map(versionOf).join('\n');

export const readStamp = (stamp) => (existsSync(inRoot(stamp)) ? readFileSync(inRoot(stamp), 'utf8') : '');

export function writeStamp(stamp, text) {
  if (readStamp(stamp) === text) return;
  mkdirSync(dirname(inRoot(stamp)), { recursive: true });
  writeFileSync(inRoot(stamp), text);
}

export function remove(...paths) {
  for (const path of paths) rmSync(inRoot(path), { force: true, recursive: true });
}

/** Otherwise an import of a source that was deleted or renamed would still work. */
export function removeOrphans(sources) {
  const outputs = new Set(sources.map(outputOf));
  for (const path of sourceFolders.flatMap((folder) => filesIn(`dist/${folder}`))) {
    const [, name] = /^(.*)\.(?:js\.map|d\.ts)$/.exec(path) ?? [];
    if (name !== undefined && !outputs.has(`${name}.js`)) remove(`${name}.js`, path);
  }
}

/** Bundlers complain of a map that is named and missing. */
export const withoutMapComment = (code) => code.replace(/^\/\/# sourceMappingURL=.*\n?/m, '');
