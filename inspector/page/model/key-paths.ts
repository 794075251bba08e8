/** The folders above a key, and the bounded set of folders that are open in the tree. */

/** Each open folder is read again whenever the store changes. */
const open_folders_max = 24;

/** The part of a path up to its last slash. */
export const folderOf = (path: string): string => path.slice(0, path.lastIndexOf('/') + 1);

/** The folders between a prefix and a key that begins with it, outermost first; at most `limit`. */
export function foldersAbove(key: string, prefix: string, limit: number): readonly string[] {
  const folders: string[] = [];
  for (let at = key.indexOf('/', prefix.length); at >= 0 && folders.length < limit; at = key.indexOf('/', at + 1)) {
    folders.push(key.slice(0, at + 1));
  }
  return folders;
}

export const withoutFolder = (open: readonly string[], folder: string): readonly string[] =>
  open.filter((path) => !path.startsWith(folder));

/** Beyond the limit, closes the oldest folder that holds no other open one. */
export function withFolder(open: readonly string[], folder: string): readonly string[] {
  if (open.includes(folder)) return open;
  const all = [...open, folder];
  if (all.length <= open_folders_max) return all;
  const oldest = open.find((path) => !all.some((other) => other !== path && other.startsWith(path)));
  return all.filter((path) => path !== oldest);
}

/** Keeps both ends, since long keys often differ only at the last characters. */
export const shortPath = (path: string, longest: number): string =>
  path.length <= longest ? path : `${path.slice(0, longest / 2)}…${path.slice(-longest / 2)}`;
