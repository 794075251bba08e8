/** What a pod does while its node runs: it asks for its place, sets up the users, tends the members, and leaves. */
import { readFileSync } from 'node:fs';
import type { RunningNode } from '../../actors/node.js';
import { raftNow } from '../../actors/raft/raft.js';
import { MEMBER } from '../../common/api/principal.js';
import { hex16 } from '../../common/base/bytes.js';
import type { MemberId } from '../../common/raft-types.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { pause, within } from '../../server/process/clock.js';
import type { NodeSetup } from '../../server/serve/container.js';
import type { Companion } from '../../server/serve/serve.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { tendMembers } from './membership.js';
import { untilDone } from './retry.js';
import { asRoot } from './root-client.js';
import { isSurplus, type Pod, waitingKey } from './stateful-set.js';
import { type Accounts, applyAccounts } from './users.js';
import { dropRemoved } from './volume.js';

const LOOK_EVERY_MS = 2_000;
const REMOVE_MS = 5_000;
/** Services go on sending new connections to a pod for a moment after it is told to stop. */
const UNLIST_MS = 2_000;
/** Leaves time to drain within the chart's grace period of 60 s. */
const LEAVE_MS = 45_000;

/** `founders`: how many pods this one is about to found the cluster with, or 0. */
export function companionOf(pod: Pod, founders: number, usersFile: string | undefined): Companion {
  let isGuarded = usersFile === undefined;
  const setUpUsers = async (node: RunningNode, setup: NodeSetup, file: string): Promise<void> => {
    await node.serving;
    await untilDone(pod.logger, 'the users are not set up yet', () =>
      asRoot(node, setup, async (auth) => {
        // A member that restarts while the API server is down must become ready all the same.
        const { enabled } = await auth.status();
        isGuarded ||= enabled && (await pod.kubernetes.replicas().catch(() => null)) === null;
        await applyAccounts(auth, JSON.parse(readFileSync(file, 'utf8')) as Accounts, pod.kubernetes);
      }),
    );
    isGuarded = true;
  };
  return {
    readiness: usersFile === undefined ? {} : { users: () => Promise.resolve(isGuarded ? null : 'not set up yet') },
    begin: (node, setup) => {
      void requestPlace(pod, founders);
      void tendWhileLeading(pod, node);
      if (usersFile !== undefined) void setUpUsers(node, setup, usersFile);
    },
    caughtUp: () => void dropRemoved(pod),
    beforeStop: async (node) => void (await Promise.all([pause(UNLIST_MS), within(LEAVE_MS, leave(pod, node))])),
  };
}

/** Tells the leader that a member of this pod's name is gone, if there is one. */
async function requestPlace({ name, directory, kubernetes, logger }: Pod, founders: number): Promise<void> {
  const report = (id: string | null) =>
    untilDone(logger, 'waiting for Kubernetes', () => kubernetes.state.update(() => ({ [waitingKey(name)]: id })));
  for (;;) {
    await pause(LOOK_EVERY_MS);
    const identity = storedIdentity(directory);
    if (identity === null) continue;
    // A restored directory joins no cluster.
    if (identity.cluster !== null || identity.restored) return void (await report(null));
    await report(hex16(identity.member_id));
    if (founders > 0 && founders !== (await kubernetes.replicas().catch(() => founders))) {
      logger.info('the number of replicas has changed before the cluster was founded: starting again');
      return void process.kill(process.pid, 'SIGTERM');
    }
  }
}

async function tendWhileLeading(pod: Pod, node: RunningNode): Promise<never> {
  await node.serving;
  for (;;) {
    await untilDone(pod.logger, 'the members cannot follow the StatefulSet', async () => {
      const [status, raft] = [node.own.status(), raftNow(node.system)?.context];
      if (status?.isLeader !== true || raft === undefined) return;
      const configuration = activeConfiguration(raft);
      await tendMembers(pod, { cluster: status.cluster, configuration, remove: (id) => remove(node, id) });
    });
    await pause(LOOK_EVERY_MS);
  }
}

/** Asks the node itself, which takes neither a user nor a permission at NATS. */
async function remove(node: RunningNode, id: MemberId): Promise<void> {
  const request = { op: 'cluster.remove', body: { id, name: '' } } as const;
  const answered = new Promise<Answer>((answer) =>
    node.request([{ request, principal: MEMBER, id: null, timeout_ms: REMOVE_MS, term: null, answer }]),
  );
  const answer = await within(2 * REMOVE_MS, answered);
  if (answer?.ok !== true) throw answer?.error ?? new Error('the node does not answer');
}

/** Kubernetes stops all surplus pods at once. They vote until they are removed, or the rest might be no majority. */
async function leave({ name, set, kubernetes, logger }: Pod, node: RunningNode): Promise<void> {
  if (node.own.status() === null || !isSurplus(name, set, await kubernetes.replicas().catch(() => 0))) return;
  logger.info('the StatefulSet has shrunk: waiting to be removed from the cluster');
  await node.closed;
}
