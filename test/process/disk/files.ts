/** The files of a data directory: their kinds, and their contents. */
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** A path in the data directory, with `*` for each number or id. */
export const kindOf = (path: string): string => path.replace(/[0-9a-f-]{16,}|\d+/g, '*') || '.';

/** The `files` of a trap. */
export const patternOf = (kind: string): string =>
  kind === '.' ? '?(/)' : `/${kind.replaceAll('*', '+([0-9a-f-])')}?(/)`;

export function filesIn(directory: string): readonly string[] {
  if (!existsSync(directory)) return [];
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => lstatSync(join(directory, name)).isFile()).sort();
}

/** A segment of the log ends in zeros, which are space for later batches. */
export const usedLength = (bytes: Buffer): number => bytes.findLastIndex((byte) => byte !== 0) + 1;

/** A line for each file, with its name and its hash. Each start may change how much space a segment has. */
export function contentsOf(directory: string): readonly string[] {
  return filesIn(directory).map((name) => {
    const bytes = readFileSync(join(directory, name));
    const content = name.startsWith('log/') ? bytes.subarray(0, usedLength(bytes)) : bytes;
    return `${name} ${createHash('sha1').update(content).digest('hex')}`;
  });
}

/** The names of the files that differ between two results of `contentsOf`. */
export function changedFiles(before: readonly string[], after: readonly string[]): readonly string[] {
  const lines = [...before, ...after].filter((line) => before.includes(line) !== after.includes(line));
  return [...new Set(lines.map((line) => line.replace(/ \w+$/, '')))];
}
