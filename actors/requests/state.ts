/** The state of the requests actor: every request that it has admitted and not yet answered. */
import type { RateGate } from './limits/rate-gate.js';
import type { System } from '../shared/messages/dispatch.js';
import type { RequestsInput } from './input.js';
import { readsWaiting, type Reads } from './reads/reads.js';
import type { MemberState } from './status/member-state.js';
import type { RoundDelay } from './round-delay.js';
import type { RoundOverlap } from './round-overlap.js';
import type { Transfers } from './transfers.js';
import { type Repeats, writesWaiting, type Writes } from './writes.js';
import type { LeaderChoices } from '../../common/operations/operation.js';
import type { Term } from '../../common/raft-types.js';
import type { AuthLog } from './auth-log.js';

export interface RequestsState extends RequestsInput {
  readonly system: System;
  readonly memberState: MemberState;
  readonly leaderChoices: LeaderChoices;
  readonly authLog: AuthLog;
  readonly writes: Writes;
  readonly roundDelay: RoundDelay;
  readonly writeRounds: RoundOverlap;
  readonly readRounds: RoundOverlap;
  readonly rateGate: RateGate;
  readonly repeats: Repeats;
  readonly reads: Reads;
  readonly transfers: Transfers;
  /** The index of the first entry of the latest term in which this member served as leader. */
  servingFrom: number;
  /** Whether a command in the auth format was proposed in that term. */
  hasProposedAuth: boolean;
  /** The last term in which this member has proposed a timeline. Null after a failure. */
  timelineTerm: Term | null;
  flushing: boolean;
  ticks: number;
  /** Ticks since draining began. The client API is drained once, when no request waits. */
  drainTicks: number;
  drained: boolean;
}

export const requestsWaiting = ({ writes, reads, transfers }: RequestsState): number =>
  writesWaiting(writes) + readsWaiting(reads) + transfers.waiting.size;
