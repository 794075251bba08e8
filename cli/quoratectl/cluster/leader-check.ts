/**
 * Decides when a watch gives up. As in etcdctl, it ends if members run without a leader, and waits while none can be
 * reached. The client's `requireLeader` would end it in both cases.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Kv } from '../../../client/types.js';
import type { Watcher } from '../../../client/watch-types.js';
import { isError, QuorateError } from '../../../common/api/errors.js';

/** The pause before each check, and how long the check waits for a leader. */
const CHECK_MS = 1_000;
/** The timeout for reaching any member. It exceeds the time for which the client avoids a member that a watch left. */
const REACH_MS = 4_000;
/** How many checks may find no leader. After an outage, members return one by one. */
const CHECKS_MAX = { usually: 2, afterOutage: 30 };

type ClusterState = 'serving' | 'leaderless' | 'unreachable';

interface OutagePolicy {
  readonly outage_ms_max: number;
  readonly complain: (text: string) => void;
}

/** Resolves to true if the watch should end for lack of a leader, and to false after it has ended otherwise. */
export async function losesLeader(kv: Kv, key: Uint8Array, watcher: Watcher, policy: OutagePolicy): Promise<boolean> {
  let hasBegun = false;
  let hasEnded = false;
  let isInDoubt = false;
  watcher.on('connected', () => (hasBegun = true));
  watcher.on('disconnected', () => (isInDoubt = true));
  watcher.on('end', () => (hasEnded = true));
  const patience = new Patience(policy);
  for (;;) {
    await sleep(CHECK_MS, undefined, { ref: false });
    if (hasEnded) return false;
    if (hasBegun && !isInDoubt) continue;
    isInDoubt = false;
    const asked_ms = performance.now();
    const state = await stateOf(kv, key);
    if (hasEnded) return false;
    if (state === 'unreachable' && !hasBegun) return true;
    if (state !== 'serving') isInDoubt = true;
    patience.note(state, asked_ms);
    if (patience.isOver) return true;
  }
}

/** How much longer a watch waits for a cluster that does not serve. It reports when an outage begins and ends. */
class Patience {
  #checksLeft = CHECKS_MAX.usually;
  /** Infinity outside an outage. */
  #outageBegan_ms = Infinity;

  constructor(private readonly policy: OutagePolicy) {}

  get isOver(): boolean {
    return this.#checksLeft < 0 || performance.now() - this.#outageBegan_ms >= this.policy.outage_ms_max;
  }

  note(state: ClusterState, asked_ms: number): void {
    const isOutage = this.#outageBegan_ms !== Infinity;
    if (state === 'leaderless') {
      this.#checksLeft--;
    } else if (state === 'unreachable') {
      if (!isOutage) this.policy.complain('Warning: no member of the cluster responds; waiting for one\n');
      this.#checksLeft = CHECKS_MAX.afterOutage;
      this.#outageBegan_ms = Math.min(this.#outageBegan_ms, asked_ms);
    } else {
      if (isOutage) this.policy.complain('The cluster responds again\n');
      this.#checksLeft = CHECKS_MAX.usually;
      this.#outageBegan_ms = Infinity;
    }
  }
}

async function stateOf(kv: Kv, key: Uint8Array): Promise<ClusterState> {
  const read = (options: { readonly serializable?: boolean; readonly timeoutMs: number }) =>
    kv.get(key, { ...options, countOnly: true }).catch((error: unknown) => error);
  const outcome = await read({ timeoutMs: CHECK_MS });
  if (!isUnserved(outcome)) return 'serving';
  if (isUnserved(await read({ serializable: true, timeoutMs: REACH_MS }))) return 'unreachable';
  return isError(outcome, 'NoLeader') ? 'leaderless' : 'serving';
}

const isUnserved = (outcome: unknown): boolean =>
  outcome instanceof QuorateError && ['Unavailable', 'DeadlineExceeded'].includes(outcome.code);
