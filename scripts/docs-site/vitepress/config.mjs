/** VitePress's settings. main.mjs copies this folder beside the pages, and adds settings.json. */
import { slug } from 'github-slugger';
import { miniSearch } from './search.mjs';
import settings from './settings.json';

const { base, outDir, sidebar } = settings;
const listed = new Set(['/index.html', ...sidebar.flatMap(({ items }) => items.map(({ link }) => link))]);
const isListed = (page) => listed.has(`/${page.replace(/\.md$/, '.html')}`);

export default {
  title: 'Quorate',
  description: "A replicated key-value store with etcd's semantics, on NATS",
  base,
  outDir,
  srcExclude: ['public/**'],
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  metaChunk: true,
  // dead-links.mjs checks them.
  ignoreDeadLinks: true,
  markdown: {
    // Anchors and braces mean the same as in the repository.
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    languageAlias: { conf: 'ini', promql: 'ini' },
    config: renderCode,
  },
  transformPageData({ relativePath, frontmatter }) {
    if (relativePath === 'playground.md')
      Object.assign(frontmatter, { aside: false, sidebar: false, pageClass: 'wide' });
  },
  vite: { build: { chunkSizeWarningLimit: 3000, reportCompressedSize: false } },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'All pages', link: '/contents' },
      { text: 'Client API', link: '/reference/client-api' },
      { text: 'Playground', link: '/playground' },
    ],
    sidebar: [{ text: 'Start', link: '/' }, ...sidebar],
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch,
        _render: (text, env, markdown) => (isListed(env.relativePath) ? markdown.render(text, env) : ''),
      },
    },
  },
};

function renderCode(markdown) {
  const { rules } = markdown.renderer;
  const { fence, code_inline: inline } = rules;
  // Vue would evaluate double braces.
  rules.code_inline = (...args) => inline(...args).replace('<code', '<code v-pre');
  rules.fence = (tokens, at, options, env, self) => {
    const { info, content } = tokens[at];
    if (info.trim() === 'mermaid') return `<Diagram source="${encodeURIComponent(content)}" />`;
    const html = fence(tokens, at, options, env, self);
    if (env.frontmatter?.pageClass !== 'source-file') return html;
    // A whole file is passed as data, because Vue is slow to compile its thousands of elements.
    const [before, ...lines] = html.split('<span class="line"');
    env.frontmatter.code = before + lines.map((rest, at) => `<span class="line" id="L${at + 1}"${rest}`).join('');
    return '<div v-html="$frontmatter.code" />';
  };
}
