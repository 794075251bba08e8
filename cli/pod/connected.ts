/** Finds out whether a pod hears every member that runs. Only then may an upgrade stop the next pod. */
import type { RunningNode } from '../../actors/node/node.js';
import type { NodePorts } from '../../actors/shared/ports.js';
import { call, createReader, send } from '../../client/operation-call.js';
import type { NodeSetup } from '../../server/serve/container.js';
import { Hindrance, untilDone } from './retry.js';
import { asRoot } from './root-client.js';

/** A member runs if its leader has heard it within this many election timeouts. */
const RUNNING_TIMEOUTS = 3;

const readReport = createReader('maintenance.report', (_header, report) => report);

/**
 * The running members that this one has not heard since it started. NATS passes no message through a third server, and
 * DNS may give out a pod's old address for a while. So two followers can both hear their leader, but not each other.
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

export async function untilConnected(node: RunningNode, setup: NodeSetup, ports: NodePorts): Promise<void> {
  await node.serving;
  await untilDone(setup.logger, 'failed to get the running members from the leader; retrying', async () => {
    const unheard = await unheardMembers(node, setup, ports);
    if (unheard.length === 0) return;
    throw new Hindrance(
      `it is not connected to ${unheard.join(' and ')} yet`,
      'wait: DNS may still return old addresses. If this persists, check that the pods reach each other on port 2380',
    );
  });
}
