/** What the commands in the documents run against, and what they must print. */
import { connect } from '../../client/index.js';
import { startTestCluster } from '../process/support/cluster.js';
import { freePorts } from '../process/support/ports.js';
import { shortLivedFlags } from '../process/support/with-cluster.js';
import { until } from '../support/until.js';
import { blocks } from './blocks.js';

/** The etcd API's ports, as the documents have them. */
const printedPorts = ['2379', '22379', '32379'];

export type DocumentCluster = Awaited<ReturnType<typeof startDocumentCluster>>;

export async function startDocumentCluster() {
  const realPorts = await freePorts(printedPorts.length);
  const withRealPorts = (text: string): string =>
    text.replace(/(?<=http:\/\/127\.0\.0\.1:)\d+/g, (port) => String(realPorts[printedPorts.indexOf(port)] ?? port));
  const cluster = await startTestCluster({
    steadyLeader: true,
    runtimeFlags: shortLivedFlags,
    clusterName: 'quorate',
    flags: (name) => ({ 'listen-client-urls': `http://127.0.0.1:${realPorts[Number(name.slice(1)) - 1]}` }),
  });
  // Members learn each other's client URLs within seconds.
  const client = await connect({ servers: cluster.servers });
  const areUrlsKnown = async () =>
    (await client.cluster.memberList({ member: 'n1' })).members.every(({ clientUrls }) => clientUrls.length > 0);
  await until('the client URLs are known', areUrlsKnown);
  // The documents show n1 as the leader.
  await client.maintenance.moveLeader('n1');
  await client.kv.get('key');
  await client.close();
  return { servers: cluster.servers, withRealPorts, stop: () => cluster.stop() };
}

/** The commands of ```console blocks, each with what is printed. */
export function conversations(text: string): readonly { readonly command: string; readonly answer: string }[] {
  return blocks(text, 'console').flatMap((block) =>
    block
      .split(/^\$ /m)
      .slice(1)
      .map((part) => {
        const [command = '', ...answer] = part.split('\n');
        return { command, answer: answer.join('\n').trimEnd() };
      }),
  );
}

/** `…` stands for anything within a line. */
export const patternOf = (answer: string): RegExp =>
  new RegExp(
    `^${answer
      .split('…')
      .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'))
      .join('.*')}$`,
  );
