/** Chooses the key prefixes by which traffic is counted and shown. A prefix has a character for each byte. */
import { toName } from '../api/ranges.js';
import { limits } from '../limits.js';
import { busiest, type Load, shareOf, totalOf } from './load.js';

/** A directory with this share of any figure always gets its own row. */
const HEAVY_SHARE = 0.15;
/** More directories than this in one parent are assumed to be ids. */
const SIBLINGS_MAX = 16;

/** A range's prefix, or else its key's directory. Without a directory, the key up to its first digit. */
export function prefixOf({ key, range_end }: { readonly key: Uint8Array; readonly range_end?: Uint8Array }): string {
  const name = toName(key.subarray(0, limits.traffic_prefix_bytes_max));
  if (name === '\0') return '';
  if (range_end?.length === key.length && range_end.at(-1) === (key.at(-1) ?? 0) + 1) return name;
  const last = name.lastIndexOf('/');
  return last > 0 ? name.slice(0, last + 1) : (/^.\D*/s.exec(name)?.[0] ?? '');
}

interface Placed extends Load {
  readonly prefix: string;
  readonly client: string;
}

/** Shortens each prefix to the depth at which a directory has a heavy load, or at which the clients differ. */
export function foldPrefixes<Flow extends Placed>(all: readonly Flow[]): Flow[] {
  const total = totalOf(all);
  const fold = (parent: string, flows: readonly Flow[]): Flow[] => {
    const children = [...Map.groupBy(flows, ({ prefix }) => childOf(parent, prefix))];
    const clients = new Set(children.map(([, below]) => busiest(below, ({ client }) => client)));
    const showsAll = children.length <= SIBLINGS_MAX && (parent.length <= 1 || clients.size > 1);
    const light = children.filter(([, below]) => !showsAll && shareOf(totalOf(below), total) < HEAVY_SHARE);
    const folded = new Set(light.length > 1 ? light.map(([child]) => child) : []).add(parent);
    return children.flatMap(([child, below]) =>
      folded.has(child) ? below.map((flow) => ({ ...flow, prefix: parent })) : fold(child, below),
    );
  };
  return fold('', all);
}

function childOf(parent: string, prefix: string): string {
  const end = prefix.slice(parent.length).search(/[/:]/);
  return end < 0 ? prefix : prefix.slice(0, parent.length + end + 1);
}
