/** The part `calls`: how many JavaScript functions real members call, those of packages and of Node.js included. */
import { connect as connectNats } from 'nats';
import { connect } from '../../../client/index.js';
import { pause } from '../../../server/system/clock.js';
import { leaderOf, startTestCluster, type ProcessCluster } from '../../process/support/cluster.js';
import { inShort, table } from '../markdown.js';

const FIRST_PUTS = 200;
const PUTS = 1_000;
const KEYS = 100;
const SETTLE_MS = 2_000;
const IDLE_MS = 5_000;
const ANSWER_MAX_MS = 20_000;

export const callsMethod =
  `one caller sends ${inShort(PUTS)} puts of 256 B as plain NATS requests; ` +
  'what an idle member calls in that time is subtracted';

/** Returns the figures as Markdown. */
export async function benchCalls(): Promise<string> {
  const preload = `--import=${new URL('preload.js', import.meta.url).href}`;
  const cluster = await startTestCluster({ runtimeFlags: [preload] });
  try {
    const leader = await findLeader(cluster);
    const members = [leader, cluster.names.find((name) => name !== leader) ?? ''];
    const takeAll = () => Promise.all(members.map((name) => takeCount(cluster, name)));
    await put(cluster, FIRST_PUTS);
    await pause(SETTLE_MS);
    await takeAll();
    await pause(IDLE_MS);
    const idle = (await takeAll()).map(({ calls, seconds }) => calls / seconds);
    await put(cluster, PUTS);
    const perPut = (await takeAll()).map(({ calls, seconds }, at) => (calls - (idle[at] ?? 0) * seconds) / PUTS);
    if ((await findLeader(cluster)) !== leader) throw new Error('the leader changed while the calls were counted');
    const rows = [
      ['for a put', ...perPut.map(inShort)],
      ['idle, a second', ...idle.map(inShort)],
    ];
    return `\n${table(['calls of JavaScript functions', 'leader', 'follower'], 1, rows)}\n\n`;
  } finally {
    await cluster.stop();
  }
}

/** Its client is closed again, so that the members are idle. */
async function findLeader({ servers, clusterName, names }: ProcessCluster): Promise<string> {
  const client = await connect({ servers, clusterName });
  return leaderOf(client, names).finally(() => client.close());
}

async function put({ servers, clusterName }: ProcessCluster, count: number): Promise<void> {
  const nats = await connectNats({ servers: [...servers] });
  try {
    for (let at = 0; at < count; at++) {
      const request = JSON.stringify({ key: `key/${at % KEYS}`, value: 'v'.repeat(256) });
      const response = await nats.request(`${clusterName}.kv.put`, request, { timeout: ANSWER_MAX_MS });
      if ('error' in response.json<object>()) throw new Error(`a put failed: ${response.string()}`);
    }
  } finally {
    await nats.close();
  }
}

/** Since the member's last count. */
async function takeCount(cluster: ProcessCluster, name: string): Promise<{ calls: number; seconds: number }> {
  const lines = () => [...cluster.output(name).matchAll(/^counted (\d+) calls at (\d+) ms$/gm)];
  const earlier = lines();
  process.kill(cluster.pid(name), 'SIGWINCH');
  await cluster.untilOutput(() => lines().length > earlier.length, { max_ms: ANSWER_MAX_MS });
  const [, calls, at_ms] = lines()[earlier.length] ?? [];
  return { calls: Number(calls), seconds: (Number(at_ms) - Number(earlier.at(-1)?.[2] ?? 0)) / 1_000 };
}
