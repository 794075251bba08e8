/** Lets the check for a leader sit out a quick election, so that calls that require a leader do not fail in it. */
import type { StatusResult } from '../../common/operations/status.js';
import { type Clock, sleep } from '../../common/base/clock.js';

/** A leader whose process has ended is replaced well within this time. */
const ELECTION_MS = 300;
const POLL_MS = 10;

type StatusOf = (timeout_ms: number) => Promise<StatusResult>;

/** Returns a check whether the member knows a leader. It waits once in a term, and all callers share that wait. */
export function leaderCheck(statusOf: StatusOf, clock: Clock): (timeout_ms: number) => Promise<boolean> {
  let waitedInTerm = -1;
  let waiting: Promise<boolean> | null = null;
  const awaitLeader = async (term: number): Promise<boolean> => {
    const until_ms = clock.now_ms() + ELECTION_MS;
    try {
      while (clock.now_ms() < until_ms) {
        await sleep(clock, POLL_MS);
        if ((await statusOf(ELECTION_MS)).leader !== 0n) return true;
      }
      waitedInTerm = term;
      return false;
    } finally {
      waiting = null;
    }
  };
  return async (timeout_ms) => {
    const { leader, leader_lost, raft_term } = await statusOf(timeout_ms);
    if (leader !== 0n) return true;
    if (!leader_lost || raft_term === waitedInTerm || timeout_ms < ELECTION_MS) return false;
    waiting ??= awaitLeader(raft_term);
    return waiting;
  };
}
