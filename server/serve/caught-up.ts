/** Decides when a node that has started is ready. */
import type { RunningNode } from '../../actors/node/node.js';
import type { NodePorts, NodeSettings } from '../../actors/shared/ports.js';
import { MEMBER } from '../../common/api/principal.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { pause, within } from '../system/clock.js';

type Node = Pick<RunningNode, 'serving' | 'request' | 'isLearner' | 'stats'>;

const CHECK_MS = 20;

/**
 * Resolves when the node has caught up and all its NATS connections work, so that the next node may be stopped.
 * Never resolves if the node stops first.
 */
export async function untilCaughtUp(
  node: Node,
  ports: NodePorts,
  { election_ticks, tick_ms }: NodeSettings,
): Promise<void> {
  await node.serving;
  const isConnected = () =>
    [...ports.peers.meters.links, ...ports.clientApi.meters.links].every((link) => link.connected);
  // A slower read proves little: it shows only that the node has reached what was committed long ago.
  const isReady = async (): Promise<boolean> =>
    isConnected() &&
    node.stats()?.behind !== true &&
    !(await ports.host?.etcdApiTrouble?.()) &&
    hasCaughtUp(node, 2 * election_ticks * tick_ms);
  while (!(await isReady())) await pause(CHECK_MS);
}

/**
 * A voter has caught up when it completes a linearizable read that lists it as a voter. A learner may not make such a
 * read, so it compares its index with the commit index that the leader last reported.
 */
async function hasCaughtUp(node: Node, timeout_ms: number): Promise<boolean> {
  const isLearner = node.isLearner();
  const request = { op: 'cluster.list', body: { linearizable: !isLearner } } as const;
  const answer = await within(
    2 * timeout_ms,
    new Promise<Answer>((answer) =>
      node.request([{ request, principal: MEMBER, id: null, timeout_ms, term: null, answer }]),
    ),
  );
  if (answer?.ok !== true || 'truncated' in answer || answer.result.op !== 'cluster.list') return false;
  const { member_id, raft_index } = answer.header;
  const own = answer.result.body.members.find(({ id }) => id === member_id);
  return isLearner ? raft_index >= (own?.progress?.commit_index ?? Infinity) : own?.state === 'voter';
}
