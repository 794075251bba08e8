/** Runs abuse.ts for any length of time: `node dist/test/transport/etcd-api/main.js --minutes 60 --seed 7`. */
import { parseArgs } from 'node:util';
import { startTestCluster } from '../../process/support/cluster.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { abuseOnce, type Counts } from './abuse.js';
import { gatewayBefore, startGateway } from './gateway-process.js';

const { values } = parseArgs({
  options: { minutes: { type: 'string' }, seed: { type: 'string' }, together: { type: 'string' } },
});
const cluster = await startTestCluster();
const gateway = await startGateway(gatewayBefore(cluster));
const seed = Number(values.seed ?? 1);
const until_ms = performance.now() + Number(values.minutes ?? 60) * 60_000;
const counts: Counts = {};
const report = (): void => {
  const { descriptors, memory_MiB } = gateway.held();
  const done = Object.values(counts).reduce((sum, count) => sum + count, 0);
  process.stdout.write(`${done} done, ${descriptors} descriptors, ${Math.round(memory_MiB)} MiB\n`);
};
const reporter = setInterval(report, 60_000);
const abuser = async (index: number): Promise<void> => {
  const chance = createChance(seed * 1_000 + index);
  while (performance.now() < until_ms) await abuseOnce({ port: gateway.port, chance }, counts);
};
try {
  await Promise.all(Array.from({ length: Number(values.together ?? 4) }, (_, index) => abuser(index)));
  report();
  process.stdout.write(`${JSON.stringify(counts, undefined, 2)}\n${gateway.said.slice(-20).join('\n')}\n`);
} finally {
  clearInterval(reporter);
  await gateway.stop();
  await cluster.stop();
}
