/**
 * Packs the client alone, as `quorate-client`: of the build, the files that client/index.js and its types import, their
 * variants, and a package.json that names the packages among them. Arguments are npm pack's, such as
 * --pack-destination.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { copyImported } from '../../scripts/copy-imported.mjs';
import { buildVariants } from '../../scripts/variants.mjs';

const here = dirname(fileURLToPath(import.meta.url));
const root = dirname(dirname(here));
const built = join(root, 'dist');
const entry = 'client/index';
const project = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
/** The project's fields, for a package without the folder dist/. */
const { main: commonJs, types, exports, browser } = JSON.parse(JSON.stringify(project).replaceAll('./dist/', './'));

async function main() {
  if (!existsSync(join(built, `${entry}.js`))) {
    process.stderr.write('quorate: not built yet. Run: npm run packages (or npm run build before this)\n');
    process.exit(1);
  }
  const folder = mkdtempSync(join(tmpdir(), 'quorate-client-'));
  try {
    const packages = copyImported(built, folder, [`${entry}.js`, `${entry}.d.ts`, ...Object.values(browser)]);
    await buildVariants(built, folder, { client: entry });
    writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest(packages), null, 2)}\n`);
    copyFileSync(join(here, 'README.md'), join(folder, 'README.md'));
    copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
    const done = spawnSync('npm', ['pack', folder, ...process.argv.slice(2)], { stdio: 'inherit' });
    process.exitCode = done.status ?? 1;
  } finally {
    rmSync(folder, { recursive: true, force: true });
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
    main: commonJs,
    types,
    exports: { '.': exports['.'] },
    browser,
    dependencies: Object.fromEntries([...packages].sort().map((name) => [name, dependencies[name]])),
  };
}

await main();
