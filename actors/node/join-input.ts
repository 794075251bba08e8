/** What a node has while it enters its cluster, before its actors run. */
import type { System } from '../shared/messages/dispatch.js';
import type { PeerEvent } from '../shared/messages/peers.js';
import type { NodeParts } from './node-actors.js';
import type { Recovered } from './recovery.js';

export interface JoinInput extends NodeParts, Pick<Recovered, 'self' | 'state' | 'restored'> {
  readonly system: System;
  /** What the peers send goes to `receive`, which the current step of joining sets. */
  readonly inbox: { receive: ((event: PeerEvent) => void) | null };
}
