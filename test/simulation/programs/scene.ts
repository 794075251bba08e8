/** What the programs of one run share, and what a use of a recipe is. */
import type { Client } from '../../../client/index.js';
import type { Stored } from './key-history.js';
import type { Program, Surroundings } from './program.js';

export interface Scene extends Surroundings {
  /** Leases that somebody has revoked, or keys that somebody has deleted, whatever a recipe still held with them. */
  readonly forced: Set<bigint | string>;
  /** Counts that something has happened, and returns the count. */
  readonly count: (what: string) => number;
}

/** What each program does with a recipe, and the promises of that recipe. A broken promise is thrown. */
export interface Use {
  start(program: Program): void;
  /** In the quiet phase: the facts of what has yet to happen, if anything has. */
  owed?(): object | undefined;
  /** Judges the whole history. */
  judge?(): void;
}

/** Names one life of a key. */
export const lifeOf = ({ key, create }: Stored): string => `${key}@${create}`;

/** Deletes a key as an operator frees a lock, or a careless script cleans up. */
export async function deleteByForce({ quorate, forced }: Scene, client: Client, stored: Stored): Promise<void> {
  forced.add(lifeOf(stored));
  const isUnchanged = quorate.compare.modRevision(stored.key).equals(stored.mod);
  await client.kv.txn().if(isUnchanged).then(quorate.op.delete(stored.key)).commit();
}

export const isForced = ({ forced }: Scene, stored: Stored): boolean =>
  forced.has(stored.lease) || forced.has(lifeOf(stored));

/** False for a lease that has expired. Its holder cannot know in time of one that is revoked. */
export const mayLive = ({ cluster, forced }: Scene, lease: bigint): boolean =>
  cluster.truth.model.now.leases.has(lease) || forced.has(lease);
