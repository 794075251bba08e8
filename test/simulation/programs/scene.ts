/** What the programs of one run share, and what a use of a recipe is. */
import type { Client } from '../../../client/index.js';
import type { Stored } from './key-history.js';
import type { Program, Surroundings } from './program.js';

export interface Scene extends Surroundings {
  /** Leases that somebody has revoked, or keys that somebody has deleted, whatever a recipe still held with them. */
  readonly forced: Set<bigint | string>;
  /** The true time at which the faults have ended. Infinity until then. */
  readonly peace_ms: number;
  /** Counts that something has happened, and returns the count. */
  readonly count: (what: string) => number;
}

/** What each program does with a recipe, and the promises of that recipe. A broken promise is thrown. */
export interface Use {
  start(program: Program): void;
  /** Called at a backup. What it returns is called when the cluster goes back to that. */
  backUp?(): () => void;
  /** In the quiet phase: the facts of what has yet to happen, if anything has. */
  owed?(): object | undefined;
  /** Judges the whole history. */
  judge?(): void;
}

/** In milliseconds since 1970. The members' wall clocks show it, and those of the programs do not. */
export const trueTime = ({ cluster }: Pick<Scene, 'cluster'>): number =>
  1_700_000_000_000 + Math.floor(cluster.world.now_ms());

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
