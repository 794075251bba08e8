/**
 * Turns the repository's Markdown files into the site's pages. Each file or folder that a page links to becomes a page
 * too, under source/, so the site needs no address of the repository.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, relative } from 'node:path';

const index = 'docs/README.md';
const languages = new Set(['ts', 'tsx', 'js', 'json', 'yml', 'yaml', 'sh', 'go', 'py', 'proto', 'css']);
/** Code is matched first, so that a link inside code stays as it is. */
const codeOrLink = /^ *(`{3,}).*\n[^]*?^ *\1|`[^`\n]+`|\]\((?![a-z]+:)([^)\s#?]+)/gm;

/** A group for each heading of the index, with the first link of each item below the heading. */
export function readSidebar(root) {
  const [, ...sections] = readFileSync(join(root, index), 'utf8').split(/^## /m);
  return sections.map((section) => ({
    text: section.split('\n')[0],
    collapsed: section.startsWith('Reference'),
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, target]) => ({
      text: text.replaceAll('`', ''),
      link: addressOf(join('docs', target)),
    })),
  }));
}

/** Writes the README, the index, and all that their links lead to. */
export function writePages(root, out) {
  const paths = new Set(['README.md', index]);
  const follow = (from, target) => {
    let path = relative(root, join(root, dirname(from), target));
    if (existsSync(join(root, path, 'README.md'))) path = join(path, 'README.md');
    // A link to anything else is reported with the other dead links.
    if (!path.startsWith('..') && existsSync(join(root, path))) paths.add(path);
    return addressOf(path);
  };
  for (const path of paths) {
    if (isAsset(path)) {
      cpSync(join(root, path), join(out, 'public', addressOf(path)));
      continue;
    }
    const text = markdownOf(root, path)
      .replace(codeOrLink, (match, _fence, target) => (target ? `](${follow(path, target)}` : match))
      .replace(/^<!-- playground -->$/m, '<Playground />')
      .replace(/^<!-- client-api -->$/m, () => apiLinks(join(out, 'public', 'api')));
    const page = join(out, addressOf(path).replace(/\.html$/, '.md'));
    mkdirSync(dirname(page), { recursive: true });
    writeFileSync(page, text);
  }
}

/** Pictures, and the descriptions that programs read, are served as they are. */
const isAsset = (path) => /\.(png|gif|svg|jpg)$|^docs\/.*\.json$/.test(path);

function addressOf(path) {
  if (path === 'README.md') return '/index.html';
  if (path === index) return '/contents.html';
  // VitePress and many web servers skip names that begin with a dot.
  const address = path.startsWith('docs/') ? path.slice('docs'.length) : `/source/${path}`.replaceAll('/.', '/dot-');
  return isAsset(path) ? address : `${address.replace(/\.md$/, '')}.html`;
}

function markdownOf(root, path) {
  const file = join(root, path);
  if (statSync(file).isDirectory()) {
    const items = readdirSync(file).map((name) => `- [${name}](${basename(path)}/${name})\n`);
    return `# ${path}/\n\n${items.join('')}`;
  }
  const text = readFileSync(file, 'utf8');
  if (path.endsWith('.md')) return text;
  if (text.includes('\0')) return `# ${path}\n\nThis is a binary file. You find it in the repository.\n`;
  const ending = extname(path).slice(1).replace('mjs', 'js');
  const fence = '`'.repeat(8);
  const code = `${fence}${languages.has(ending) ? ending : 'text'}\n${text.trimEnd()}\n${fence}`;
  return `---\npageClass: source-file\naside: false\nprev: false\nnext: false\n---\n# ${path}\n\n${code}\n`;
}

/** Links to TypeDoc's pages, so that the site's search finds each exported name. */
function apiLinks(folder) {
  // With a target, VitePress lets the browser load the page.
  const link = (text, path) => `<a href="../api/${path}" target="_self">${text}</a>`;
  const sections = ['Functions', 'Classes', 'Interfaces', 'Types', 'Variables'].flatMap((heading) => {
    const kind = heading.toLowerCase();
    if (!existsSync(join(folder, kind))) return [];
    const links = readdirSync(join(folder, kind)).map((file) => link(file.split('.').at(-2), `${kind}/${file}`));
    return [`## ${heading}`, links.join(', ')];
  });
  return [`**${link('Open the API reference', 'index.html')}**, or choose a name below.`, ...sections].join('\n\n');
}
