/** Reads which nodes a directory of `quorate up` has, and keeps the list of the nodes that it runs. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigError } from '../../server/config/config.js';
import { errorText } from '../../server/errors/error-text.js';
import { unlessUnreadable } from '../../store/engine/unreadable.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { makeQueue } from '../../store/state/store-state.js';

export interface NodeDirectory {
  readonly name: string;
  /** In hexadecimal; null if no node has run in the directory. */
  readonly id: string | null;
  /** In hexadecimal; null until the node is in a cluster. */
  readonly cluster: string | null;
  readonly removed: boolean;
}

/** One name a line. It outlasts a node's directory, so a wiped node is still started. */
const LIST = 'up.nodes';
const NODE_NAME = /^n[1-9]\d*$/;

export const byNumber = (a: string, b: string): number => Number(a.slice(1)) - Number(b.slice(1));

const presentNames = (directory: string): readonly string[] =>
  (unlessUnreadable(() => readdirSync(directory)) ?? []).filter((name) => NODE_NAME.test(name));

/** The nodes that are listed or have run here, in order. */
export function readNodes(directory: string): readonly NodeDirectory[] {
  const listed = readList(directory);
  return [...new Set([...listed, ...presentNames(directory)])]
    .sort(byNumber)
    .map((name) => readNode(directory, name))
    .filter(({ name, id }) => id !== null || listed.includes(name));
}

/** A node checks its own files when it starts, and says what is wrong with them. */
export function readNode(directory: string, name: string): NodeDirectory {
  const file = join(directory, name, 'identity.json');
  const identity = unlessUnreadable(() => JSON.parse(readFileSync(file, 'utf8')) as Record<string, string> | null);
  return {
    name,
    id: identity?.['member_id'] ?? null,
    cluster: identity?.['cluster_id'] ?? null,
    removed: existsSync(join(directory, name, 'REMOVED')),
  };
}

/** Throws if permissions would keep every node from starting. */
export function requireReadable(directory: string): void {
  const names = presentNames(directory);
  const denials = names.flatMap((name) => denialOf(join(directory, name, 'identity.json')) ?? []);
  if (denials.length > 0 && denials.length === names.length) throw new ConfigError(`--data-dir: ${denials[0]}`);
}

function denialOf(file: string): string | undefined {
  try {
    readFileSync(file);
    return undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES' ? errorText(error) : undefined;
  }
}

const inTurn = makeQueue();

export const writeList = (directory: string, names: readonly string[]): Promise<void> =>
  inTurn(() => replaceFileAt(join(directory, LIST), names.map((name) => `${name}\n`).join('')));

function readList(directory: string): readonly string[] {
  const text = unlessUnreadable(() => readFileSync(join(directory, LIST), 'utf8')) ?? '';
  return text.split('\n').filter((name) => NODE_NAME.test(name));
}
