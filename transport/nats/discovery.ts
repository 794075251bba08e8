/** Uses NATS service discovery to find another cluster of the same name, or members that this one does not reach. */
import type { NatsConnection } from 'nats';
import type { Clock } from '../../common/base/clock.js';
import type { ClusterId } from '../../common/raft-types.js';
import { isNoResponders } from './messages.js';
import { discoverMembers, DISCOVERY_SUBJECT, readMemberInfo } from '../wire/member-info.js';
import type { ServingMember } from '../ports/client-api.js';
import type { ClientLink } from '../ports/link.js';
import type { Self } from '../ports/peers.js';

/** Members that are further apart than this could not keep a leader with the default election timeout. */
export const FAR_ANSWERS_WITHIN_MS = 1_000;
/** The wait after the first answer, and in a search that is repeated. */
export const ANSWERS_WITHIN_MS = 300;
/** The wait after a member of this cluster has answered. It is short, since that member found the name free. */
const OTHERS_WITHIN_MS = 50;

/** A member that serves under `cluster_name` in a cluster other than `own`; null when none answers in time. */
export function findForeignCluster(
  nats: NatsConnection,
  inbox: string,
  cluster_name: string,
  own: ClusterId | null,
  clock: Clock,
  first_answer_ms: number,
): Promise<ServingMember | null> {
  return new Promise((resolve) => {
    const finish = (found: ServingMember | null) => {
      clock.clearTimeout(timer);
      if (!nats.isClosed()) subscription.unsubscribe();
      resolve(found);
    };
    // After a stall the timer runs before the answers that have arrived are read.
    const giveUp = () => clock.soon(() => finish(null));
    let timer = clock.setTimeout(giveUp, first_answer_ms);
    let wait_ms = first_answer_ms;
    const shortenWait = (to_ms: number): void => {
      if (to_ms >= wait_ms) return;
      wait_ms = to_ms;
      clock.clearTimeout(timer);
      timer = clock.setTimeout(giveUp, wait_ms);
    };
    const subscription = nats.subscribe(inbox, {
      callback: (error, message) => {
        if (error !== null) return finish(null);
        const found = memberIn(message.data, cluster_name);
        // There is no such service at all.
        if (isNoResponders(message)) return finish(null);
        // Another subscriber's reply shows nothing about how long members take.
        if (readMemberInfo(message.data).cluster === undefined) return;
        if (found === null) return shortenWait(ANSWERS_WITHIN_MS);
        if (found.cluster !== own) return finish(found);
        shortenWait(OTHERS_WITHIN_MS);
      },
    });
    nats.publish(DISCOVERY_SUBJECT, new Uint8Array(0), { reply: inbox });
  });
}

/** Whether members of `cluster` answer over the link, but not `self`: the link's server has no route to `self`. */
export async function reachesOnlyOthers(link: ClientLink, self: Self, cluster: ClusterId | null): Promise<boolean> {
  const names = new Set<string | undefined>();
  const searching = discoverMembers(link, ANSWERS_WITHIN_MS, (info) => {
    if (info.cluster === self.cluster_name && info.cluster_id === String(cluster)) names.add(info.member);
    return names.has(self.member.name) ? 'done' : 'more';
  });
  await searching.catch(() => undefined); // It rejects when its time is over.
  return names.size > 0 && !names.has(self.member.name);
}

function memberIn(data: Uint8Array, cluster_name: string): ServingMember | null {
  const { cluster, cluster_id = '', member = 'a member' } = readMemberInfo(data);
  if (cluster !== cluster_name || !/^\d{1,20}$/.test(cluster_id)) return null;
  return { member, cluster: BigInt(cluster_id) as ClusterId };
}
