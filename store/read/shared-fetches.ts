/** Concurrent reads of the same records share one fetch, and so one copy of values that may be large. */
import type { KeyValue } from '../../machines/common/commands.js';
import type { RevisionLocation } from '../state/key-history.js';
import { decodeRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';

/** Undefined for a missing record. */
type Pairs = readonly (KeyValue | undefined)[];

export async function fetchPairs({ engine }: StoreState, locations: readonly RevisionLocation[]): Promise<Pairs> {
  const records = await engine.getMany(locations.map(({ main, sub }) => revisionKey(main, sub)));
  return locations.map(({ main }, n) => records[n] && decodeRecord(records[n], main));
}

/** [safety] A flushed record never changes, so a fetch that began before the read is as good as its own. */
export function fetchShared(state: StoreState, locations: readonly RevisionLocation[]): Promise<Pairs> {
  const { fetches } = state;
  const name = locations.map(({ main, sub }) => `${main}.${sub}`).join();
  const pairs = fetches.get(name) ?? fetchPairs(state, locations).finally(() => fetches.delete(name));
  fetches.set(name, pairs);
  return pairs;
}
