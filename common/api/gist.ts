/** The *gist* of a write's result: the few fields that remain when the result is too large to be kept or sent. */

export interface Gist {
  /** Of a transaction. */
  readonly succeeded?: boolean;
  /** Of a delete. */
  readonly deleted?: number;
  /** Of a put with a TTL. */
  readonly lease?: bigint;
}

export const gistOf = ({ succeeded, deleted, lease }: Gist & { readonly revision?: number }): Gist => ({
  ...(succeeded !== undefined && { succeeded }),
  ...(deleted !== undefined && { deleted }),
  ...(lease !== undefined && lease !== 0n && { lease }),
});

/** For an error message; empty if the gist has no field. */
export function gistText({ succeeded, deleted, lease }: Gist): string {
  if (succeeded !== undefined) return `; the transaction's comparisons ${succeeded ? 'held' : 'failed'}`;
  if (deleted !== undefined) return `; deleted keys: ${deleted}`;
  return lease === undefined ? '' : `; the new lease is ${lease}`;
}
