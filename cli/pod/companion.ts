/**
 * A pod's background tasks while its node runs: joining and leaving the cluster, setting up the users, checking the
 * connections to its peers, and refilling the records in Kubernetes. The leader's pod also removes obsolete members.
 */
import { readFileSync } from 'node:fs';
import type { RunningNode } from '../../actors/node/node.js';
import type { NodePorts } from '../../actors/shared/ports.js';
import { raftNow } from '../../actors/shared/views/raft.js';
import { createAuthApi } from '../../client/auth.js';
import { call, createReader, send } from '../../client/operation-call.js';
import { membersOf } from '../../common/api/members.js';
import { MEMBER } from '../../common/api/principal.js';
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId, Configuration, Member, MemberId } from '../../common/raft-types.js';
import { memberForDirectory } from '../../machines/members/joins.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { storedIdentity } from '../../server/options/data-directory.js';
import { pause, within } from '../../server/system/clock.js';
import { errorText } from '../../server/errors/error-text.js';
import type { NodeSetup } from '../../server/serve/container.js';
import type { Companion } from '../../server/serve/run-node.js';
import type { Answer } from '../../transport/ports/client-api.js';
import type { Entries } from './kubernetes.js';
import type { PodValues } from './options.js';
import { ownerOf } from './owner.js';
import { recordCluster, recordCredentials } from './records.js';
import { StartBlocked, untilDone } from './retry.js';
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

/** `founders` is the number of pods that are about to found the cluster, including this one. Otherwise it is 0. */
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
        // If authentication is already enabled, a member becomes ready even while the API server is down.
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

/** Until the node is in a cluster, publishes its id, so that the leader removes an old member of the same name. */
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
    // The change was seen one round ago. That delay saves a founder that is only a moment late from a restart.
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

/** Describes a change since startup that keeps the node out of any cluster until it restarts, or returns undefined. */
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

/** Sends the request straight to the local node, so it needs neither a user nor a NATS permission. */
async function remove(node: RunningNode, id: MemberId): Promise<void> {
  const request = { op: 'cluster.remove', body: { id, name: '' } } as const;
  const answered = new Promise<Answer>((answer) =>
    node.request([{ request, principal: MEMBER, id: null, timeout_ms: REMOVE_MS, term: null, answer }]),
  );
  const answer = await within(2 * REMOVE_MS, answered);
  if (answer?.ok !== true) throw answer?.error ?? new Error('the node does not answer');
}

/** Kubernetes stops all surplus pods at once. They keep voting until they are removed, to preserve the quorum. */
async function leave({ name, set, kubernetes, logger }: Pod, node: RunningNode): Promise<void> {
  if (node.own.status() === null) return;
  const replicas = await kubernetes.replicas().catch(() => 0);
  if (!isSurplus(name, set, replicas)) return;
  logger.info('StatefulSet scaled down; waiting to be removed from the cluster');
  await node.closed;
}

/** A member counts as running if the leader has received a message from it within this many election timeouts. */
const RUNNING_TIMEOUTS = 3;

const readReport = createReader('maintenance.report', (_header, report) => report);

/**
 * The running voters from which this node has received nothing since it started. NATS relays no message through a third
 * server, and DNS may return a pod's old address for a while. So two followers may reach the leader but not each other.
 */
async function unheardMembers(node: RunningNode, setup: NodeSetup, ports: NodePorts): Promise<string[]> {
  const { name, election_ticks, tick_ms } = setup.settings;
  const { members } = await asRoot(node, setup, async (connection) => {
    const { members } = await call(connection, 'cluster.list', { linearizable: true }, {});
    const member = members.find(({ id }) => id === node.stats()?.status.leader)?.name;
    if (member === undefined) throw new Error('this member knows no leader');
    return send(connection, { op: 'maintenance.report', body: { try_logins: false } }, { member }, readReport);
  });
  return members
    .filter((member) => member.name !== name && member.state === 'voter')
    .filter(({ silent_ms }) => silent_ms < RUNNING_TIMEOUTS * election_ticks * tick_ms)
    .filter(({ id }) => (ports.peers.meters.members.get(id)?.received_ms ?? null) === null)
    .map((member) => member.name);
}

/** Resolves once the pod is connected to every running voter. Only then may an upgrade stop the next pod. */
async function untilConnected(node: RunningNode, setup: NodeSetup, ports: NodePorts): Promise<void> {
  await node.serving;
  await untilDone(setup.logger, 'failed to get the running members from the leader; retrying', async () => {
    const unheard = await unheardMembers(node, setup, ports);
    if (unheard.length === 0) return;
    throw new StartBlocked(
      `it is not connected to ${unheard.join(' and ')} yet`,
      'wait: DNS may still return old addresses. If this persists, check that the pods reach each other on port 2380',
    );
  });
}

interface Leader {
  readonly cluster: ClusterId;
  readonly configuration: Configuration;
  readonly remove: (id: MemberId) => Promise<void>;
}

/**
 * Keeps the members in step with the pods. The leader only ever removes members: new pods join by themselves.
 * [safety] The configuration was read before the state, and a pod clears its `waiting` entry before its node starts.
 * So a stale entry from an earlier data directory never removes the member that succeeded that directory.
 */
export async function tendMembers({ set, kubernetes, logger }: Pod, leader: Leader): Promise<void> {
  const { cluster, configuration, remove } = leader;
  // `kept` is written first, so that an uninstall never leaves it older than `state`.
  await kubernetes.kept.update(() => ({ [CLUSTER]: hex16(cluster) }));
  const state = await kubernetes.state.update(() => ({ [CLUSTER]: hex16(cluster) }));
  const replicas = await kubernetes.replicas();
  const whyGone = ({ name }: Member): string | undefined => {
    if (isSurplus(name, set, replicas)) return `the StatefulSet has ${replicas} replicas`;
    const waiting = state[waitingKey(name)];
    if (waiting === undefined) return undefined;
    const directory = { name, id: BigInt(`0x${waiting}`) as MemberId };
    return memberForDirectory(configuration, directory) ? undefined : 'its pod has lost its volume';
  };
  for (const member of membersOf(configuration).filter(({ unstarted }) => !unstarted)) {
    const why = whyGone(member);
    if (why === undefined) continue;
    // Removing a running member may be rejected until a dead member is removed, so a failure does not end the loop.
    await remove(member.id).then(
      () => logger.info('member removed', { member: member.name, why }),
      (error: unknown) =>
        logger.warn('failed to remove a member; retrying', { member: member.name, why, reason: errorText(error) }),
    );
  }
}

const REFILL_EVERY_MS = 5_000;

/** Helm and Argo CD recreate a deleted Secret or ConfigMap empty. Running members fill it again. */
async function refillRecords(pod: Pod, credentials: Credentials, node: RunningNode): Promise<never> {
  if (ownerOf(pod).cluster === undefined) await node.serving;
  for (;;) {
    await untilDone(pod.logger, 'failed to record the peer key and cluster ID in Kubernetes', async () => {
      const isLeader = node.own.status()?.isLeader === true;
      await recordCredentials(pod, credentials, isLeader);
      await recordCluster(pod, isLeader);
    });
    await pause(REFILL_EVERY_MS);
  }
}

/** Refills an emptied Secret. The cluster has only hashes, so the next pod would generate new passwords. */
async function refillPasswords({ kubernetes, logger }: Pod): Promise<never> {
  let passwords: Entries = {};
  for (;;) {
    passwords = await untilDone(logger, "failed to record the users' passwords in Kubernetes", () =>
      kubernetes.users.update((found) => (Object.keys(found).length === 0 ? passwords : {})),
    );
    await pause(REFILL_EVERY_MS);
  }
}
