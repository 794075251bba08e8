/** `npm run docs`: builds the manual as a site in site/, and fails on a dead link or a missed search. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { preview } from 'vite';
import { installTools } from '../install-tools.mjs';
import { fail, report } from '../setup/commands.mjs';
import { deadLinks } from './dead-links.mjs';
import { missedSearches } from './missed-searches.mjs';
import { readSidebar, writePages } from './pages.mjs';

const here = import.meta.dirname;
const root = join(here, '..', '..');
const site = join(root, 'site');

const { base, serve } = new Command('npm run docs --')
  .description('Builds the manual as a site in site/.')
  .option('--serve', 'then serve the site on 127.0.0.1')
  .option('--base <path>', 'the path under which a web server will serve the site', (path) => join('/', path, '/'), '/')
  .parse()
  .opts();

const tools = installTools('scripts/docs-site');
// Below the tools, so that the pages and the theme find their packages.
const work = mkdtempSync(join(tools, 'build-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
const assets = join(work, 'public');
const icon = join(root, 'inspector/page/public/icon.svg');

const typedocFlags = ['--out', join(assets, 'api'), '--favicon', icon, '--titleLink', base, '--logLevel', 'Warn'];
run("building the client's reference", 'npm', ['run', '--silent', 'reference', '--', ...typedocFlags]);
run('building the playground', process.execPath, ['scripts/build-page.mjs', 'playground/page', join(assets, 'play')]);
// Mermaid's ready-made file: bundling its sources would take longer than the rest of the build.
cpSync(join(tools, 'node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js'), join(assets, 'mermaid.js'));
cpSync(icon, join(assets, 'icon.svg'));
cpSync(join(here, 'vitepress'), join(work, '.vitepress'), { recursive: true });
const settings = { base, outDir: site, sidebar: readSidebar(root) };
writeFileSync(join(work, '.vitepress/settings.json'), JSON.stringify(settings));
writePages(root, work);
run('building the pages', process.execPath, [join(tools, 'node_modules/vitepress/bin/vitepress.js'), 'build', work]);
rmSync(work, { recursive: true });

const dead = deadLinks(site, base);
if (dead.length > 0) fail(`the site has dead links:\n  ${dead.join('\n  ')}`);
const missed = await missedSearches(site, base, tools);
if (missed.length > 0) fail(`the site's search misses pages:\n  ${missed.join('\n  ')}`);
if (serve) {
  const options = { configFile: false, appType: 'mpa', base, build: { outDir: site }, preview: { host: '127.0.0.1' } };
  console.log(`quorate: the manual is at ${(await preview(options)).resolvedUrls.local[0]}`);
} else {
  console.log('quorate: the site is in site/. Serve it with any web server, or with: npm run docs -- --serve');
}

function run(what, program, args) {
  report(what);
  const { status, error } = spawnSync(program, args, { cwd: root, stdio: 'inherit' });
  if (status !== 0) fail(`${what} failed${error ? `: ${error.message}` : '.'}`);
}
