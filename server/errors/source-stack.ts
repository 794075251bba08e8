/** Stacks that name the TypeScript sources. `--enable-source-maps` would load every map at each start. */
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';

const ROOT = new URL('../../../', import.meta.url).href;
const PLACE = /(file:\/\/\S+\.js):(\d+):(\d+)/g;

/** A parsed map takes megabytes, so only the results are kept. The size of the code bounds their number. */
const sourcePlaces = new Map<string, string>();

/** The stack traces of an error and of its causes. */
export function sourceStack(error: unknown): string | undefined {
  const chain = new Set<Error>();
  for (let each = error; each instanceof Error && !chain.has(each); each = each.cause) chain.add(each);
  if (chain.size === 0) return undefined;
  const stack = [...chain].map((each) => each.stack ?? each.message).join('\nCaused by: ');
  const maps = new Map<string, SourceMap | undefined>();
  return stack.replace(PLACE, (place, url: string, line: string, column: string) => {
    const known = url.startsWith(ROOT) ? sourcePlaces.get(place) : place;
    if (known !== undefined) return known;
    const entry = maps.getOrInsertComputed(url, readMap)?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !('originalSource' in entry) || !entry.originalSource) return place;
    const file = new URL(entry.originalSource, url).href.replace(ROOT, '');
    const source = `${file}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    sourcePlaces.set(place, source);
    return source;
  });
}

function readMap(url: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')) as SourceMapPayload);
  } catch {
    return undefined;
  }
}
