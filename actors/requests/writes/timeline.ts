/**
 * Starts a new timeline in each of the leader's terms, as soon as every member knows that log format. A *timeline* is a
 * random id in the log. With a revision it names one state, even if the data was put back from a copy and revisions are
 * used again (common/operations/timeline.ts).
 */
import { limits } from '../../../common/limits.js';
import { TIMELINE_FORMAT } from '../../../common/operations/timeline.js';
import type { Term } from '../../../common/raft-types.js';
import type { ProposalResult } from '../../shared/messages/proposals.js';
import type { Context } from '../context.js';
import type { LogFormat } from './log-format.js';
import type { PendingWrites } from './pending-writes.js';

/** The largest range that `Random.below` takes. */
const IDS = 2 ** 48;

export class Timeline {
  /** The last term in which this member has proposed a timeline. Null after a failure. */
  #term: Term | null = null;

  constructor(
    private readonly context: Pick<Context, 'ports' | 'status'>,
    private readonly logFormat: LogFormat,
    private readonly writes: PendingWrites,
  ) {}

  /** Whether this member serves, and has proposed its term's timeline. */
  get isProposed(): boolean {
    return this.#term !== null && this.#term === this.context.status.serving;
  }

  /**
   * [safety] The timeline goes before the gathered writes. They would otherwise continue the previous timeline, which
   * has other writes under the same revisions if the history went back.
   */
  proposeIfDue(): void {
    const { random, clock } = this.context.ports;
    const term = this.context.status.serving;
    if (term === null || this.isProposed) return;
    const allKnowFormat = this.logFormat.membersLacking(TIMELINE_FORMAT)?.length === 0;
    if (!allKnowFormat) return;
    this.#term = term;
    const data = this.logFormat.encodeInternal({ type: 'timeline.begin', id: random.below(1, IDS) });
    const done = ({ ok }: ProposalResult): void => {
      if (!ok && this.#term === term) this.#term = null;
    };
    this.writes.gatherFirst({ timeout_ms: limits.request_timeout_ms, done }, term, data, clock.now_ms());
  }
}
