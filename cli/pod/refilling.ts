/** Helm and Argo CD make a deleted object again, empty. Running members fill it. */
import type { RunningNode } from '../../actors/node/node.js';
import { pause } from '../../server/process/clock.js';
import type { Entries } from './kubernetes.js';
import { ownerOf } from './owner.js';
import { recordCluster, recordCredentials } from './records.js';
import { untilDone } from './retry.js';
import type { Credentials } from './secrets.js';
import type { Pod } from './stateful-set.js';

const REFILL_EVERY_MS = 5_000;

export async function refillRecords(pod: Pod, credentials: Credentials, node: RunningNode): Promise<never> {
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

/** The cluster has only the hashes of the users' passwords, so the next pod to start would draw new ones. */
export async function refillPasswords({ kubernetes, logger }: Pod): Promise<never> {
  let passwords: Entries = {};
  for (;;) {
    passwords = await untilDone(logger, "failed to record the users' passwords in Kubernetes", () =>
      kubernetes.users.update((found) => (Object.keys(found).length === 0 ? passwords : {})),
    );
    await pause(REFILL_EVERY_MS);
  }
}
