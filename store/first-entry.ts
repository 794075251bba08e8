/** The first log entry of a new cluster, and the cluster id derived from it. */
import { createHash } from 'node:crypto';
import { encodeEntry } from '../common/formats/codec.js';
import { type ClusterId, type Entry, index, term } from '../common/raft-types.js';
import type { Bootstrap } from './ports.js';

/** The first entry of every cluster: all its members, in one order, so that each member writes the same bytes. */
export function firstEntryOf(bootstrap: Bootstrap): Entry {
  const voters = [...bootstrap.members].sort((a, b) => (a.name < b.name ? -1 : 1));
  return { index: index(1), term: term(1), kind: 'configuration', configuration: { voters, learners: [] } };
}

/** The first 64 bits of the first entry's SHA-256. */
export function clusterIdOf(bootstrap: Bootstrap): ClusterId {
  const digest = createHash('sha256')
    .update(encodeEntry(firstEntryOf(bootstrap)))
    .digest();
  return digest.readBigUInt64BE() as ClusterId;
}
