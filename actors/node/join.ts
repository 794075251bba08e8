/** The joining side of the join protocol: an empty node asks until a committed configuration has it. */
import type { Lineage } from '../../common/lineage.js';
import type { MembershipMessage } from '../../common/api/members.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import { isNameTaken } from '../../machines/members/joins.js';
import { RemovedError } from '../../store/errors.js';
import { createLogThrottle } from '../shared/logging/log-throttle.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { joinRequest } from '../shared/join-request.js';

/** The cluster will not take this node in with its present flags. */
export class JoinRefusedError extends Error {
  override readonly name = 'JoinRefusedError';
}

export interface Acceptance {
  readonly cluster: ClusterId;
  /** The node's own id, or that of the announced member which it has claimed. */
  readonly id: MemberId;
  readonly lineage?: Lineage;
}

export interface JoinAttempt {
  /** Called at every round of the bootstrap. */
  round(): void;
  receive(message: MembershipMessage): void;
  /** An answer could not be verified. */
  wrongKey(): void;
}

const ROUNDS_BETWEEN_REQUESTS = 2;
/** A first member tries this many rounds to bootstrap before it also asks to join. */
const BOOTSTRAP_ROUNDS = 5;
/** After this many requests without a verified answer, the node reports why. */
const UNANSWERED_MAX = 6;

const WRONG_KEY =
  'the members have a different peer key: give this node the same --peer-key-file. If they have none, ' +
  'restart them with this one, or start this node without a key';

export function attemptJoin(
  { peers, clock, logger }: NodePorts,
  settings: NodeSettings,
  own: MemberId,
  settle: (outcome: Acceptance | Error) => void,
): JoinAttempt {
  const mayBootstrap = settings.initial_members.length > 0;
  const waiting = createLogThrottle(clock, (reason) =>
    logger.warn('waiting to join the cluster', {
      code: isNameTaken(reason) ? 'name-taken' : 'waiting-to-join',
      reason,
    }),
  );
  const noAnswer =
    `no response from a leader of ${settings.cluster_name}: check --cluster-name and --servers, that the cluster has ` +
    'a quorum, and that its version can add members';
  let rounds = mayBootstrap ? -BOOTSTRAP_ROUNDS : 0;
  let unanswered = 0;
  let keyDiffers = false;
  return {
    round: () => {
      const round = rounds;
      rounds++;
      if (round < 0 || round % ROUNDS_BETWEEN_REQUESTS !== 0) return;
      peers.sendMembership(joinRequest(settings, null));
      unanswered++;
      if (unanswered <= UNANSWERED_MAX) return;
      // [safety] Anybody can send an unverified answer. At worst it ends a node that has no data and founds nothing.
      if (keyDiffers && !mayBootstrap) settle(new JoinRefusedError(WRONG_KEY));
      else if (keyDiffers) waiting.note('key', WRONG_KEY);
      else if (!mayBootstrap) waiting.note('silence', noAnswer);
    },
    wrongKey: () => {
      keyDiffers = true;
    },
    receive: (message) => {
      if (!('to' in message) || message.to !== own) return;
      unanswered = 0;
      keyDiffers = false;
      if (message.type === 'join.accepted') settle(message);
      else if (message.type === 'member.removed') settle(new RemovedError());
      else if (message.final) settle(new JoinRefusedError(message.reason));
      else waiting.note(message.reason, message.reason);
    },
  };
}
