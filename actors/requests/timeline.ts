/** Starts a new timeline in each of the leader's terms, as soon as every member knows that format. */
import { MEMBER } from '../../common/api/principal.js';
import { encodeCommand } from '../../common/formats/codec.js';
import { limits } from '../../common/limits.js';
import { fillsMemory } from '../../common/operations/status.js';
import { TIMELINE_FORMAT } from '../../common/operations/timeline.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import { authorOf, membersLacking } from './admission/log-format.js';
import type { RequestsState } from './state.js';
import { gatherWrite } from './writes.js';

/** The largest range that `Random.below` takes. */
const IDS = 2 ** 48;

/**
 * Gathers the term's timeline, if it is due. [safety] It goes before the gathered writes. They would otherwise continue
 * the previous timeline, which has other writes under the same revisions if the history went back.
 */
export function beginTimeline(state: RequestsState): void {
  const { memberState, ports, writes } = state;
  const term = memberState.serving;
  if (term === null || state.timelineTerm === term) return;
  if (membersLacking(state, TIMELINE_FORMAT)?.length !== 0) return;
  // The first timeline rules out a return to 0.3.0, which has no limit on memory.
  if (ports.kv.timelineOf(0) === undefined && fillsMemory(ports.kv.memory)) return;
  state.timelineTerm = term;
  const operation = { type: 'timeline.begin', id: ports.random.below(1, IDS) } as const;
  const data = encodeCommand({ request: null, refused: null, operation, principal: authorOf(state, MEMBER) });
  const done = ({ ok }: ProposalResult): void => {
    if (!ok && state.timelineTerm === term) state.timelineTerm = null;
  };
  const waiting = writes.gathered.splice(0);
  gatherWrite(writes, { timeout_ms: limits.request_timeout_ms, done }, term, data, ports.clock.now_ms());
  writes.gathered = writes.gathered.concat(waiting);
}
