/** Checks that the built site's search answers a newcomer's first questions. */
import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { miniSearch } from './vitepress/search.mjs';

const pagesByQuery = {
  'restore snapshot': 'disaster-recovery.html',
  '--data-dir': 'reference/flags.html',
  java: 'other-languages.html',
  'production ready': 'planning.html',
  hardware: 'planning.html',
  quorum: 'concepts.html',
};
/** The page must be among so many results. */
const RANK_MAX = 3;

/** A line for each query that misses its page. `tools` is the folder in which VitePress is installed. */
export async function missedSearches(site, base, tools) {
  const MiniSearch = createRequire(join(tools, 'package.json'))('minisearch');
  const chunks = join(site, 'assets/chunks');
  const file = readdirSync(chunks).find((name) => name.startsWith('@localSearchIndex'));
  const { default: json } = await import(pathToFileURL(join(chunks, file)).href);
  const { options, searchOptions } = miniSearch;
  const index = MiniSearch.loadJSON(json, { fields: ['title', 'titles', 'text'], searchOptions, ...options });
  return Object.entries(pagesByQuery).flatMap(([query, page]) => {
    const found = index
      .search(query)
      .slice(0, RANK_MAX)
      .map(({ id }) => id);
    return found.some((id) => id.startsWith(base + page)) ? [] : [`"${query}" finds ${found.join(', ')}, not ${page}`];
  });
}
