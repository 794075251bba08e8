/** Checks the links of the built site. VitePress's own check looks neither at anchors nor at the sidebar. */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { URL } from 'node:url';

/** A line for each link whose file or anchor is missing. Links to other sites are not followed. */
export function deadLinks(site, base) {
  const files = new Set(readdirSync(site, { recursive: true }));
  const pages = new Map(
    [...files].filter((file) => file.endsWith('.html')).map((file) => [file, readFileSync(join(site, file), 'utf8')]),
  );
  const dead = new Map();
  for (const [page, html] of pages) {
    // TypeDoc checks its own links.
    if (page.startsWith('api/')) continue;
    for (const [, link] of html.matchAll(/<(?:a|img|iframe)\b[^>]*? (?:href|src)="(?![a-z]+:)([^"]+)"/g)) {
      const url = new URL(link, `file://${base}${page}`);
      const file = decodeURI(url.pathname).replace(/\/$/, '/index.html').slice(base.length);
      const anchor = decodeURIComponent(url.hash.slice(1));
      const isThere = anchor === '' ? files.has(file) : pages.get(file)?.includes(` id="${anchor}"`);
      if (!isThere) dead.set(file + url.hash, (dead.get(file + url.hash) ?? new Set()).add(page));
    }
  }
  return [...dead].map(([target, from]) => {
    const more = from.size > 5 ? ` and ${from.size - 5} more` : '';
    return `${target}, linked from ${[...from].slice(0, 5).join(', ')}${more}`;
  });
}
