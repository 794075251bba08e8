/** Has Raft transfer the leadership, once the writes that this member has received are in its log. */
import { limits } from '../../common/limits.js';
import type { MemberId } from '../../common/raft-types.js';
import { postIfOpen } from '../shared/messages/dispatch.js';
import type { WriteLine } from './admission/write-line.js';
import type { Context } from './context.js';
import type { Rounds } from './rounds/rounds.js';

export class Handover {
  #wanted: { readonly target: MemberId | null; readonly since_ms: number } | null = null;
  /** The term and the reason of the last log line. A handover that is retried is logged once. */
  #logged = '';

  constructor(
    private readonly context: Pick<Context, 'ports' | 'system' | 'status'>,
    private readonly line: Pick<WriteLine, 'oldest_ms'>,
    private readonly rounds: Pick<Rounds, 'startAll'>,
  ) {}

  /** It still waits for the writes. */
  get isWanted(): boolean {
    return this.#wanted !== null;
  }

  /** Without a `target`, Raft chooses one. A member that does not lead ignores the transfer. */
  request(target: MemberId | null, why: string): void {
    const { ports, system, status } = this.context;
    const hasSuccessor = status.role === 'leader' && (status.configuration?.voters.length ?? 0) > 1;
    const attempt = `${status.serving} ${why}`;
    if (hasSuccessor && attempt !== this.#logged) {
      this.#logged = attempt;
      ports.logger.info('handing over leadership', { code: 'leader-handover', why });
      postIfOpen(system, 'peers', { type: 'handingOver', why });
    }
    this.#wanted ??= { target, since_ms: ports.clock.now_ms() };
    this.startIfDue();
  }

  startIfDue(): void {
    if (this.#wanted === null) return;
    const { ports, system, status } = this.context;
    const { target, since_ms } = this.#wanted;
    const hasWork = status.serving !== null && this.line.oldest_ms <= since_ms;
    if (hasWork && ports.clock.now_ms() < since_ms + limits.work_off_max_ms) return;
    this.#wanted = null;
    this.rounds.startAll();
    postIfOpen(system, 'raft', { type: 'transferLeadership', target });
  }
}
