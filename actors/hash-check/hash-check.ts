/**
 * The actor that compares this member's state with the others'. In a comparison each member sends its
 * hash to all, and judges for itself. One that differs from an agreeing majority has its state replaced.
 */
import { type Comparison, findingOf, noComparison, receiveHash, type Finding } from '../../machines/hash-check.js';
import { QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { StateHash } from '../../common/operations/status.js';
import type { Configuration, MemberId } from '../../common/raft-types.js';
import { DamagedStateError } from '../../store/errors.js';
import type { Self } from '../../transport/ports/peers.js';
import { failIn, post, type System } from '../shared/messages/dispatch.js';
import type { HashCheckMessage } from '../shared/messages/hash-check.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { HashCheckView } from '../shared/views/hash-check.js';
import { withView } from '../shared/views/with-view.js';
import { offerSummary } from '../shared/views/summaries.js';
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { durationText } from '../../common/text/durations.js';

export interface HashCheckInput {
  readonly ports: Pick<NodePorts, 'kv' | 'peers' | 'clock' | 'logger'>;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly configuration: Configuration;
}

interface HashCheckState extends HashCheckInput {
  readonly system: System;
  voters: readonly MemberId[];
  leads: boolean;
  readonly comparisons: Record<Part, Comparison>;
  readonly findings: Record<Part, Finding>;
  /** This member's last report. */
  report: StateHash;
  /** When the last comparison of each part was begun here. */
  readonly begun_ms: Record<Part, number>;
  compacted: number;
  /** The revision that is being hashed here, or was last. */
  hashed: number;
}

/** Keys are compared at a revision, users and roles at a log index. */
type Part = 'keys' | 'auth';

export const hashCheckActor = withView({
  open,
  view: (state): HashCheckView => ({ isCorrupt: () => isCorrupt(state) }),
  start: (state) => offerSummary(state.system, 'hashCheck', () => summaryOf(state)),
  handle,
});

function summaryOf(state: HashCheckState): BriefSummary {
  const { hash_check_ms } = state.settings;
  const usual = hash_check_ms === 0 ? 'off' : 'scheduled';
  return {
    state: isCorrupt(state) ? 'stores differ' : usual,
    queued: 0,
    facts: {
      'compares every': hash_check_ms === 0 ? 'never' : durationText(hash_check_ms),
      'last hashed revision': state.report.revision || 'none yet',
    },
  };
}

function open(input: HashCheckInput, system: System): HashCheckState {
  const now_ms = input.ports.clock.now_ms();
  return {
    ...input,
    system,
    voters: idsOf(input.configuration),
    leads: false,
    comparisons: { keys: noComparison, auth: noComparison },
    findings: { keys: 'agreed', auth: 'agreed' },
    report: { revision: 0, compact_revision: -1, hash: 0 },
    begun_ms: { keys: now_ms, auth: now_ms },
    compacted: input.ports.kv.flushed.compact_revision,
    hashed: 0,
  };
}

function handle(state: HashCheckState, message: HashCheckMessage): void {
  switch (message.type) {
    case 'reportStatus':
      state.voters = idsOf(message.configuration);
      state.leads = message.role === 'leader';
      return;
    case 'hashed':
      return note(state, message.from, message.report);
    case 'tick':
      compareKeys(state, message.now_ms);
      return compareAuth(state, message.now_ms);
  }
}

const isCorrupt = ({ findings }: HashCheckState): boolean => findings.keys === 'split' || findings.auth === 'split';

function compareKeys(state: HashCheckState, now_ms: number): void {
  const { revision, compact_revision } = state.ports.kv.flushed;
  const rest_ms = state.settings.hash_check_ms;
  const wanted = state.comparisons.keys.revision;
  // Join a comparison that another member began, once this one has reached its revision.
  if (wanted > state.hashed && revision >= wanted) void hashKeys(state, wanted);
  if (!state.leads || state.voters.length < 2 || rest_ms === 0) return;
  const since_ms = now_ms - state.begun_ms.keys;
  const isDue = since_ms >= rest_ms || (compact_revision > state.compacted && since_ms >= limits.hash_check_rest_ms);
  if (!isDue || revision <= state.hashed) return;
  state.begun_ms.keys = now_ms;
  state.compacted = compact_revision;
  void hashKeys(state, revision);
}

/** If the revision is compacted here, this member skips the comparison. */
async function hashKeys(state: HashCheckState, wanted: number): Promise<void> {
  state.hashed = wanted;
  try {
    const { hash, hash_revision: revision, compact_revision } = await state.ports.kv.hashKv(wanted);
    broadcast(state, { revision, compact_revision, hash });
  } catch (error) {
    if (!(error instanceof QuorateError)) failIn(state.system, 'requests')(error);
  }
}

/** [safety] Every voter that has users begins comparisons: the leader may be the member that lacks them. */
function compareAuth(state: HashCheckState, now_ms: number): void {
  const { ports, settings, voters, self, report } = state;
  const wanted = state.comparisons.auth.revision;
  const isDue =
    ports.kv.auth.isInUse && settings.hash_check_ms > 0 && now_ms - state.begun_ms.auth >= settings.hash_check_ms;
  if (!isDue && wanted <= (report.auth?.index ?? 0)) return;
  const auth = voters.length > 1 && voters.includes(self.member.id) && ports.kv.hashAuth(Math.max(wanted, 1));
  if (!auth) return;
  state.begun_ms.auth = now_ms;
  broadcast(state, { auth });
}

function broadcast(state: HashCheckState, news: Partial<StateHash>): void {
  const own = state.self.member.id;
  const others = state.voters.filter((voter) => voter !== own);
  state.report = { ...state.report, ...news };
  state.ports.peers.sendHash(others, state.report);
  note(state, own, state.report);
}

function note(state: HashCheckState, from: MemberId, report: StateHash): void {
  const { auth } = report;
  judge(state, 'keys', from, report);
  if (auth !== undefined) judge(state, 'auth', from, { revision: auth.index, compact_revision: -1, hash: auth.hash });
}

function judge(state: HashCheckState, part: Part, from: MemberId, report: StateHash): void {
  const { comparisons, findings, system } = state;
  comparisons[part] = receiveHash(comparisons[part], from, report);
  const found = findingOf(comparisons[part], state.voters, state.self.member.id);
  if (found === 'open' || found === findings[part]) return;
  findings[part] = found;
  const { revision } = comparisons[part];
  const fields = part === 'keys' ? { revision } : { users_at_index: revision };
  if (found === 'split') state.ports.logger.error('data inconsistency: state hashes differ, with no majority', fields);
  post(system, 'backupSchedule', { type: 'compared', corrupt: isCorrupt(state) });
  if (found !== 'wrong') return;
  const what = part === 'keys' ? `the keys at revision ${revision}` : `the users and roles at log entry ${revision}`;
  failIn(system, 'requests')(new DamagedStateError(`store: ${what} differ from those of the majority`));
}

const idsOf = ({ voters }: Configuration): readonly MemberId[] => voters.map(({ id }) => id);
