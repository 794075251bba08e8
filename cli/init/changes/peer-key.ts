/** Replaces the peer key, and the NATS password that the nodes' own servers derive from it. */
import { ownServerPassword } from '../client-files.js';
import type { ExistingCluster } from '../existing.js';
import { newPeerKey } from '../logins.js';
import { installStep, setupStep, type Step } from '../steps.js';
import { deploySteps, type Outcome } from './outcome.js';

export function replacePeerKey(cluster: ExistingCluster): Outcome {
  cluster.requireAllNodes();
  const key = newPeerKey();
  for (const node of cluster.nodes) node.replace(cluster.requireFile(node, 'peer-key-file'), `${key}\n`);
  const steps: Step[] = [
    [
      'Stop all nodes. The cluster is down until the next step is done.',
      ...cluster.members.map((name) => `ssh root@HOST systemctl stop quorate@${name}`),
    ],
    installStep(
      cluster,
      'Install the key, and start the nodes. The scripts wait for each other, so run them at the same time.',
      cluster.members,
    ),
  ];
  if (cluster.nats === 'own' && cluster.servers.length > 0) {
    const password = ownServerPassword(key, cluster.name);
    cluster.context.set('nats-password', password);
    for (const app of cluster.appsWithFile) cluster.changeApp(app, { password });
    steps.push(setupStep(cluster, 'The NATS password of all clients changes with the key. Save it in your context'));
    steps.push(...deploySteps(cluster, cluster.appsWithFile));
  }
  return { notes: ['Generated a new peer key.'], steps };
}
