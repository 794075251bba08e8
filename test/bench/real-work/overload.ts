/** `--only overload`: the useful rate against the number of callers, each time on a new cluster. */
import { runFleet } from '../../process/overload/fleet.js';
import { log } from '../attempts.js';
import { table } from '../markdown.js';
import { type Cluster, perform, type System, type SystemName } from '../system.js';

const CALLERS = [1_000, 10_000, 20_000, 40_000];
const FLEET = { seconds: 20, timeout_ms: 3_000 };
const BAR_LENGTH = 20;

const LABELS: Partial<Record<SystemName, string>> = {
  Quorate: 'Quorate, plain NATS requests',
  "Quorate by etcd's client": "Quorate, etcd's client",
  etcd: 'etcd',
};

async function servedBy(system: System, cluster: Cluster, callers: number): Promise<readonly number[]> {
  const { served } = await (system.name === 'Quorate'
    ? runFleet({ ...cluster.target, ...FLEET, work: ['put'], callers, pause_ms: 0 })
    : perform(system, cluster, { mode: 'fleet', ...FLEET, callers, value_bytes: 256 }));
  return served;
}

/** Of the second half of the run. */
async function usefulRate(system: System, callers: number): Promise<number> {
  const cluster = await system.start();
  try {
    const late = (await servedBy(system, cluster, callers)).slice(FLEET.seconds / 2);
    return Math.round(late.reduce((sum, count) => sum + count, 0) / late.length);
  } finally {
    await cluster.stop();
  }
}

/** Returns the figures as Markdown. The systems take turns at each size of the fleet. */
export async function benchOverload(all: readonly System[]): Promise<string> {
  const systems = all.filter(({ name }) => name in LABELS);
  const rates = new Map(systems.map((system) => [system, [] as number[]]));
  for (const callers of CALLERS) {
    for (const system of systems) {
      const rate = await usefulRate(system, callers);
      log(`${system.name}: ${callers} callers get ${rate} puts a second served in time`);
      rates.get(system)?.push(rate);
    }
  }
  const peak = Math.max(1, ...[...rates.values()].flat());
  const rows = [...rates].flatMap(([{ name }, measured]) =>
    measured.map((rate, at) => [
      at === 0 ? (LABELS[name] ?? name) : '',
      '█'.repeat(Math.round((BAR_LENGTH * rate) / peak)),
      CALLERS[at]?.toLocaleString('en') ?? '',
      rate.toLocaleString('en'),
    ]),
  );
  const method =
    `Each caller puts 256 bytes, gives up after ${FLEET.timeout_ms / 1_000} s, and tries again 250 ms later. ` +
    `The rate is that of the second half of ${FLEET.seconds} s.`;
  return `\n${table(['', 'useful rate', 'callers', 'puts a second, served in time'], 2, rows)}\n\n${method}\n`;
}
