/** What a pod does while its node runs: it asks for its place, sets up the users, keeps the records, and leaves. */
import { readFileSync } from 'node:fs';
import type { RunningNode } from '../../actors/node/node.js';
import { raftNow } from '../../actors/shared/views/raft.js';
import { createAuthApi } from '../../client/auth.js';
import { MEMBER } from '../../common/api/principal.js';
import { hex16 } from '../../common/base/bytes.js';
import type { MemberId } from '../../common/raft-types.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { pause, within } from '../../server/process/clock.js';
import type { NodeSetup } from '../../server/serve/container.js';
import type { Companion } from '../../server/serve/serve.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { untilConnected } from './connected.js';
import { tendMembers } from './membership.js';
import type { PodValues } from './options.js';
import { refillPasswords, refillRecords } from './refilling.js';
import { untilDone } from './retry.js';
import { asRoot } from './root-client.js';
import { type Credentials, PEER_KEY } from './secrets.js';
import { CLUSTER, isInOtherNamespace, isSurplus, type Pod, waitingKey } from './stateful-set.js';
import { type Accounts, applyAccounts } from './users.js';
import { dropAsides } from './volume.js';

const LOOK_EVERY_MS = 2_000;
const REMOVE_MS = 5_000;
/** Services go on sending new connections to a pod for a moment after it is told to stop. */
const UNLIST_MS = 2_000;
/** Leaves time to drain within the chart's grace period of 60 s. */
const LEAVE_MS = 45_000;

/** `founders`: how many pods this one is about to found the cluster with, or 0. */
export function companionOf(pod: Pod, values: PodValues, credentials: Credentials, founders: number): Companion {
  const usersFile = values['users-file'];
  const hasOwnNats = values['listen-peer-urls'] !== undefined;
  /** The users are set up, or none are wanted. The pod is not ready before that. */
  let isGuarded = usersFile === undefined;
  let isConnected = false;
  const setUpUsers = async (node: RunningNode, setup: NodeSetup, file: string): Promise<void> => {
    await node.serving;
    const accounts = await untilDone(pod.logger, 'failed to set up the users; retrying', () =>
      asRoot(node, setup, async (connection) => {
        const auth = createAuthApi(connection);
        // A member that restarts while the API server is down must become ready all the same.
        const { enabled } = await auth.status();
        if (enabled && !isGuarded) {
          const replicas = await pod.kubernetes.replicas().catch(() => null);
          isGuarded = replicas === null;
        }
        const wanted = JSON.parse(readFileSync(file, 'utf8')) as Accounts;
        await applyAccounts(auth, wanted, pod.kubernetes);
        return wanted;
      }),
    );
    isGuarded = true;
    if (accounts.passwordDirectory === undefined) await refillPasswords(pod);
  };
  return {
    readiness: {
      ...(usersFile !== undefined && { users: () => Promise.resolve(isGuarded ? null : 'not set up yet') }),
      ...(hasOwnNats && {
        members: () => Promise.resolve(isConnected ? null : 'not yet connected to all running members'),
      }),
    },
    mayDial: (url) => !isInOtherNamespace(pod, url),
    begin: (node, setup, ports) => {
      void requestPlace(pod, credentials, founders);
      void tendWhileLeading(pod, node);
      void refillRecords(pod, credentials, node);
      if (hasOwnNats) {
        void untilConnected(node, setup, ports).then(() => {
          isConnected = true;
        });
      }
      if (usersFile !== undefined) void setUpUsers(node, setup, usersFile);
    },
    caughtUp: () => void dropAsides(pod),
    beforeStop: async (node) => {
      await Promise.all([pause(UNLIST_MS), within(LEAVE_MS, leave(pod, node))]);
    },
  };
}

/** Tells the leader that a member of this pod's name is gone, if there is one. Ends once the node is in a cluster. */
async function requestPlace(pod: Pod, credentials: Credentials, founders: number): Promise<void> {
  const { name, directory, kubernetes, logger } = pod;
  const report = (id: string | null) =>
    untilDone(logger, 'waiting for Kubernetes', () => kubernetes.state.update(() => ({ [waitingKey(name)]: id })));
  let change: string | undefined;
  for (;;) {
    await pause(LOOK_EVERY_MS);
    const identity = storedIdentity(directory);
    if (identity === null) continue;
    if (identity.cluster !== null) {
      await report(null);
      return;
    }
    // The change was seen a round ago, so a first member that is only a moment late does not start again.
    if (change !== undefined) {
      logger.info(`${change}; restarting`);
      process.kill(process.pid, 'SIGTERM');
      return;
    }
    // A restored directory joins no cluster.
    const isRestored = identity.restored !== undefined;
    if (!isRestored) await report(hex16(identity.member_id));
    change = await changeSinceStart(pod, credentials, founders, isRestored).catch(() => undefined);
  }
}

/** What keeps the node from ever getting into a cluster, as it was started. */
async function changeSinceStart(pod: Pod, { key }: Credentials, founders: number, isRestored: boolean) {
  const { kubernetes, replaces } = pod;
  if (founders > 0 && founders !== (await kubernetes.replicas())) {
    return 'the number of replicas changed before the cluster was created';
  }
  const sharedKey = key === undefined ? undefined : (await kubernetes.peerKey.read())[PEER_KEY];
  if (sharedKey && sharedKey !== key) return 'the members have a different peer key';
  if (!isRestored) return undefined;
  const state = await kubernetes.state.read();
  const hasCluster = state[CLUSTER] !== undefined && state[CLUSTER] !== replaces;
  return hasCluster ? 'a cluster exists, so the restored backup is not needed' : undefined;
}

async function tendWhileLeading(pod: Pod, node: RunningNode): Promise<never> {
  await node.serving;
  for (;;) {
    await untilDone(pod.logger, 'failed to reconcile the members with the StatefulSet; retrying', async () => {
      const status = node.own.status();
      const raft = raftNow(node.system)?.context;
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
  if (node.own.status() === null) return;
  const replicas = await kubernetes.replicas().catch(() => 0);
  if (!isSurplus(name, set, replicas)) return;
  logger.info('StatefulSet scaled down; waiting to be removed from the cluster');
  await node.closed;
}
