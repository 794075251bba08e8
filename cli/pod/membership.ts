/** Keeps the members in step with the pods. The leader only ever removes members: new pods join by themselves. */
import { membersOf } from '../../common/api/members.js';
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId, Configuration, Member, MemberId } from '../../common/raft-types.js';
import { memberForDirectory } from '../../machines/members/joins.js';
import { errorText } from '../../server/process/error-text.js';
import { CLUSTER, isSurplus, type Pod, waitingKey } from './stateful-set.js';

interface Leader {
  readonly cluster: ClusterId;
  readonly configuration: Configuration;
  readonly remove: (id: MemberId) => Promise<void>;
}

/**
 * [safety] The configuration is older than the state that is read here, and a pod clears its entry before its node
 * starts. So a waiting directory is never the predecessor of the member that it displaces.
 */
export async function tendMembers({ set, kubernetes, logger }: Pod, leader: Leader): Promise<void> {
  const { cluster, configuration, remove } = leader;
  // The kept record is first, so that uninstalling never leaves it behind the state.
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
    // The removal of a running member may be refused until that of a dead one is done.
    await remove(member.id).then(
      () => logger.info('member removed', { member: member.name, why }),
      (error: unknown) =>
        logger.warn('failed to remove a member; retrying', { member: member.name, why, reason: errorText(error) }),
    );
  }
}
