/**
 * The actor that compares this member's state with the others'. The leader begins a comparison; each member sends its
 * hash to all, and judges for itself. One that differs from an agreeing majority has its state replaced.
 */
import { fromCallback } from 'xstate';
import { findingOf, noComparison, receiveHash, type Finding } from '../../machines/hash-check.js';
import { QuorateError } from '../../machines/common/api/errors.js';
import { limits } from '../../machines/common/limits.js';
import type { StateHash } from '../../machines/common/api/status.js';
import type { Configuration, MemberId } from '../../machines/common/raft-types.js';
import { DamagedStateError } from '../../store/errors.js';
import type { Self } from '../../transport/ports/peers.js';
import { failIn, post } from '../dispatch.js';
import type { HashCheckMessage } from './messages.js';
import type { NodePorts, NodeSettings } from '../ports.js';

export interface HashCheckInput {
  readonly ports: Pick<NodePorts, 'kv' | 'peers' | 'clock' | 'logger'>;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly configuration: Configuration;
}

export const hashCheckActor = fromCallback<HashCheckMessage, HashCheckInput>(({ receive, input, system }) => {
  const { kv, clock, peers, logger } = input.ports;
  const own = input.self.member.id;
  const rest_ms = input.settings.hash_check_ms;
  let voters = idsOf(input.configuration);
  let leads = false;
  let comparison = noComparison;
  let finding: Finding = 'agreed';
  let begun_ms = clock.now_ms();
  let compacted = kv.status.compact_revision;
  /** The revision that is being hashed here, or was last. */
  let hashed = 0;

  const judge = (): void => {
    const found = findingOf(comparison, voters, own);
    if (found === 'open' || found === finding) return;
    finding = found;
    const { revision } = comparison;
    if (found === 'split') logger.error('the members’ states differ, and no majority agrees', { revision });
    post(system, 'requests', { type: 'stateUpdated', update: { corrupt: found === 'split' } });
    post(system, 'backupSchedule', { type: 'compared', corrupt: found === 'split' });
    if (found !== 'wrong') return;
    const why = `at revision ${revision} it is not what a majority of the members has`;
    failIn(system, 'requests')(new DamagedStateError(`store: ${why}`));
  };

  const note = (from: MemberId, stateHash: StateHash): void => {
    comparison = receiveHash(comparison, from, stateHash);
    judge();
  };

  /** Sends this member's hash to the others. If the revision is compacted here, it skips this comparison. */
  const broadcastHash = async (wanted: number): Promise<void> => {
    hashed = wanted;
    try {
      const { hash, hash_revision: revision, compact_revision } = await kv.hashKv(wanted);
      const stateHash = { revision, compact_revision, hash };
      const others = voters.filter((voter) => voter !== own);
      peers.sendHash(others, stateHash);
      note(own, stateHash);
    } catch (error) {
      if (error instanceof QuorateError) return;
      failIn(system, 'requests')(error);
    }
  };

  receive((message) => {
    switch (message.type) {
      case 'reportStatus':
        voters = idsOf(message.configuration);
        leads = message.role === 'leader';
        return;
      case 'hashed':
        return note(message.from, message.report);
      case 'tick': {
        const { revision, compact_revision } = kv.status;
        // Join a comparison that another member began, once this one has reached its revision.
        if (comparison.revision > hashed && revision >= comparison.revision) void broadcastHash(comparison.revision);
        if (!leads || voters.length < 2 || rest_ms === 0) return;
        const since_ms = message.now_ms - begun_ms;
        const isDue = since_ms >= rest_ms || (compact_revision > compacted && since_ms >= limits.hash_check_rest_ms);
        if (!isDue || revision <= hashed) return;
        begun_ms = message.now_ms;
        compacted = compact_revision;
        void broadcastHash(revision);
      }
    }
  });
});

const idsOf = ({ voters }: Configuration): readonly MemberId[] => voters.map(({ id }) => id);
