/**
 * Packs the client alone, as `quorate-client`: of the build, the files that client/index.js and its types import, with
 * a package.json that names the packages among them. Arguments are npm pack's, such as --pack-destination.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const here = dirname(fileURLToPath(import.meta.url));
const root = dirname(dirname(here));
const built = join(root, 'dist');
const entry = 'client/index';
const project = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
/** For each file that needs Node.js, the one that bundlers for browsers take. */
const browser = JSON.parse(JSON.stringify(project.browser).replaceAll('./dist/', './'));

function main() {
  if (!existsSync(join(built, `${entry}.js`))) {
    process.stderr.write('quorate: not built yet. Run: npm run packages (or npm run build before this)\n');
    process.exit(1);
  }
  const folder = mkdtempSync(join(tmpdir(), 'quorate-client-'));
  try {
    const packages = new Set();
    gather(folder, [`${entry}.js`, ...Object.values(browser)], '.js', packages);
    gather(folder, [`${entry}.d.ts`], '.d.ts', packages);
    writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest(packages), null, 2)}\n`);
    copyFileSync(join(here, 'README.md'), join(folder, 'README.md'));
    copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
    const done = spawnSync('npm', ['pack', folder, ...process.argv.slice(2)], { stdio: 'inherit' });
    process.exitCode = done.status ?? 1;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Copies the entries and all files of that ending that they import; adds the packages that they name. */
function gather(folder, entries, ending, packages) {
  const files = new Set(entries);
  for (const file of files) {
    const text = readFileSync(join(built, file), 'utf8');
    for (const { fileName } of ts.preProcessFile(text).importedFiles) {
      if (fileName.startsWith('.')) files.add(join(dirname(file), fileName).replace(/\.js$/, ending));
      else if (!isBuiltin(fileName)) packages.add(fileName.split('/', fileName.startsWith('@') ? 2 : 1).join('/'));
    }
    mkdirSync(join(folder, dirname(file)), { recursive: true });
    // The maps stay behind, and bundlers complain of one that is named and missing.
    writeFileSync(join(folder, file), text.replace(/^\/\/# sourceMappingURL=.*\n?/m, ''));
  }
}

function manifest(packages) {
  const { version, license, type, engines, dependencies } = project;
  return {
    name: 'quorate-client',
    version,
    description: 'The client of Quorate, a strongly consistent, replicated key-value store on NATS.',
    license,
    type,
    engines,
    sideEffects: false,
    exports: { '.': { types: `./${entry}.d.ts`, default: `./${entry}.js` } },
    browser,
    dependencies: Object.fromEntries([...packages].sort().map((name) => [name, dependencies[name]])),
  };
}

main();
