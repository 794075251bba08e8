/**
 * `npm run bench`: Quorate beside etcd and JetStream's key-value store, where they are installed, in one run. Flags:
 *
 *   --only put,get,… --skip big    parts: put, get, get-serializable, mixed, txn, range, delay, watch, stalled, leases,
 *                                  election, bulk, big, calls; only if --only names them: headline, kubernetes, crash,
 *                                  start, join, backup, rewind, memory, auth, hop, limits, archive, replica,
 *                                  followers, overload, tasks, workflows, jetstream, http2, sites, three-sites, soak,
 *                                  slow-disk, tail; none measures nothing
 *   --systems quorate,etcd-api,etcd,jetstream   --callers 1,10,100,1000   --rounds 1   --connections N
 *   --seconds 5 (of a case; warm-ups and the other timed parts go by it)
 *   --leases 100000 (with `--only leases`: so many, and what they cost the puts beside them)
 *   --keys 1000000 (of `big`, `start`, `join` and `backup`, which takes a list too; `bulk` puts a quarter of them,
 *     and `crash` a tenth)
 *   --elections 20 (kills in each row of `election`)   --rows one,fifty,etcd-client,idle,three-nats,five,frozen
 *   --rows full,lossy,far,bootstrap,join   --layouts etcd,external,own   --members 3 (or 5; all three of `sites`)
 *   --rows put-50,put-200,get,renewal,idle,lock,rivals,json-list,put-500,put-10kb,puts,own-puts,own-gets,new-cluster
 *     --rounds 10   --beside floor,DIRECTORY (further systems; all three of `headline`)   --pods 1000 (of `kubernetes`)
 *   --rows put-50,get,lock,put-500,put-1500,puts   --syncs 2,8 (ms; of `slow-disk`; it and `tail` take --rounds and
 *     --beside too)
 *   --minutes 60 (of `soak`)   --restarts 3 (of `big`, `start` and `crash`)   --sync-ms 0.1 (known; else timed)
 *   --quick (every goal in less time: --seconds 2 --elections 5 --connections 1; 100 callers except for put and get)
 *   --write (records those of the manual's parts that ran, and rewrites its tables; other parts keep their figures)
 *     Without another flag, it measures every part with the settings in sitting.ts. --resume goes on with that.
 *
 * Results are saved after each part. A measurement that fails is named in them, and makes the exit code 1.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../../server/system/version.js';
import { projectRoot } from '../support/directories.js';
import { attempt, failures, log } from './attempts.js';
import { benchAuth } from './auth.js';
import { benchBackup } from './backup/backup.js';
import { backupAsMarkdown } from './backup/report.js';
import { benchRewind } from './backup/rewind.js';
import { benchBig } from './big.js';
import { benchCalls, callsMethod } from './calls/members.js';
import { benchElection, electionMethod } from './election/election.js';
import { benchCrash } from './election/crash.js';
import { soak } from './election/soak.js';
import { findEtcd } from './etcd.js';
import { findEtcdApi } from './etcd-api.js';
import { readRecorded, writeFigures } from './figures/pages.js';
import { recordsOf, type Run } from './figures/records.js';
import { refusalOfNats } from './figures/shipped-nats.js';
import { benchFollowers } from './real-work/followers.js';
import { benchHttp2 } from './real-work/http2.js';
import { benchJetStream, jetStreamAsMarkdown } from './real-work/jetstream-kv.js';
import { benchOverload } from './real-work/overload.js';
import { benchTasks } from './real-work/task-queues.js';
import { benchWorkflows } from './real-work/workflows.js';
import { benchHeadline, headlineAsMarkdown, headlineMethod } from './headline/headline.js';
import { ETCD, refusalsOf } from './headline/ratios.js';
import { findJetStream } from './jetstream.js';
import { benchJoin, joinAsMarkdown } from './join.js';
import { benchArchive } from './backup/archive-cost.js';
import { benchLimits } from './limits/limits.js';
import { describeMachine } from './machine.js';
import { benchMemory } from './limits/memory.js';
import { benchBulk, benchStart } from './one-node.js';
import { readOptions } from './options.js';
import type { BenchOptions } from './options.js';
import { findQuorate } from './quorate.js';
import { findNatsServer } from '../../server/nats-server/program.js';
import { benchControlPlane, controlPlaneMethod } from './real-work/control-plane.js';
import { benchReplica } from './replica/replica.js';
import { asMarkdown } from './report.js';
import { benchSecondHop } from './second-hop.js';
import { benchSites } from './sites/sites.js';
import { benchThreeSites } from './sites/three-sites.js';
import { benchSlowDisk } from './slow-disk/slow-disk.js';
import { measureAll } from './figures/sitting.js';
import type { Cluster, System } from './system.js';
import { benchWatching, measureDelay, watchingMeanings } from './watching.js';
import { benchThroughput, warmUp } from './throughput.js';
import { hasMembers, inTurns, signalAll } from './turns.js';

async function findSystems(wanted: BenchOptions['systems']): Promise<readonly System[]> {
  const finders = { quorate: findQuorate, 'etcd-api': findEtcdApi, etcd: findEtcd, jetstream: findJetStream };
  const found: System[] = [];
  for (const [name, find] of Object.entries(finders)) {
    if (wanted?.includes(name) === false) continue;
    const system = await find();
    if (system === undefined) log(`${name} is not installed here: left out`);
    else found.push(system);
  }
  return found;
}

type Results = Omit<Run, 'took_minutes' | 'notes'>;

const began_ms = performance.now();
const options = readOptions();
const directory = join(projectRoot, 'bench-results');
const refusal = options.write && !process.argv.includes('none') ? refusalOfNats(findNatsServer().version) : null;
if (refusal !== null) {
  log(refusal);
  process.exit(2);
}
if (options.sitting) process.exit(measureAll(directory, options.sitting === 'resumed'));
let results: Results = {
  taken: new Date().toISOString(),
  machine: describeMachine(options.sync_ms),
  keys: options.big_keys || options.start_keys,
  rows: [],
  delay: [],
  watching: [],
  elections: [],
  bulk: [],
  big: [],
  start: [],
  backup: [],
};
const systems = await findSystems(options.systems);
const file = join(directory, results.taken.replaceAll(':', '-').slice(0, 19));

const hasEtcdSemantics = (system: System): boolean => system.name !== 'JetStream KV';

function method({ plan, rounds, connections }: BenchOptions): string {
  const warm = warmUp(plan);
  return (
    `values of ${plan.value_bytes} B, ${plan.keys.toLocaleString('en')} keys, every write synced; clusters and load ` +
    `on one machine, the other clusters paused; each warmed up by ${warm.callers} callers for ` +
    `${4 * warm.seconds} s in two turns, then ${plan.seconds} s a case after ${plan.warm_seconds} s` +
    (rounds > 1 ? `, medians of ${rounds} rounds` : '') +
    (connections === undefined ? '; as many connections as were the fastest in a trial' : '')
  );
}

/** Writes the results so far, and returns them as Markdown. */
function save(...remarks: readonly string[]): string {
  const notes = [
    ...remarks,
    ...(failures.size > 0 ? [`failed, and left out: ${[...failures].join('; ')}`] : []),
    ...(results.calls ? [callsMethod] : []),
    ...(results.kubernetes ? [controlPlaneMethod] : []),
    ...(results.rows.length > 0 ? [method(options)] : []),
    ...(results.elections.length > 0 ? [electionMethod] : []),
    ...systems.flatMap((system) => system.notes),
  ];
  const report = { ...results, notes, took_minutes: (performance.now() - began_ms) / 60_000 };
  const markdown =
    (report.headline ? headlineAsMarkdown(report.headline) : '') +
    (report.tail ? headlineAsMarkdown(report.tail) : '') +
    (report.slowDisk ? headlineAsMarkdown(report.slowDisk) : '') +
    (report.calls ?? '') +
    (report.kubernetes ?? '') +
    backupAsMarkdown(report.backup) +
    asMarkdown(report) +
    (report.join ? `\n${joinAsMarkdown(report.join)}` : '') +
    (report.crash ?? '') +
    (report.auth ?? '') +
    (report.hop ?? '') +
    (report.rewind ?? '') +
    (report.memory ?? '') +
    (report.limits ?? '') +
    (report.replica ?? '') +
    (report.http2 ?? '') +
    (report.followers ?? '') +
    (report.overload ?? '') +
    (report.tasks ?? '') +
    (report.workflows ?? '') +
    (report.jetstream ? jetStreamAsMarkdown(report.jetstream) : '') +
    (report.archive ?? '') +
    (report.sites ?? '') +
    (report.threeSites ?? '') +
    (report.soak ?? '');
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${file}.json`, `${JSON.stringify(report, undefined, 2)}\n`);
  writeFileSync(`${file}.md`, markdown);
  return markdown;
}

const etcdVersion = (): string =>
  /\d+\.\d+\.\d+/.exec(execFileSync('etcd', ['--version'], { encoding: 'utf8' }))?.[0] ?? 'of unknown version';

/** `--write`. A run with a failure has gaps, so the recorded figures stay. */
function record(): void {
  if (failures.size > 0) throw new Error(`these measurements failed: ${[...failures].join('; ')}`);
  const methods: Readonly<Record<string, string>> = {
    ...watchingMeanings,
    ...(results.headline && { headline: headlineMethod(results.headline) }),
    ...(results.tail && { tail: headlineMethod(results.tail) }),
    ...(results.slowDisk && { 'slow-disk': headlineMethod(results.slowDisk) }),
    kubernetes: controlPlaneMethod,
  };
  const etcd = systems.some(({ name }) => name === 'etcd') ? `, etcd ${etcdVersion()}` : '';
  const flags = process.argv.slice(2).filter((word) => !/^--(write$|sync-ms=)/.test(word));
  const command = `\`npm run bench -- ${flags.join(' ')}\``;
  const { records, incomplete } = recordsOf({ ...results, notes: [], took_minutes: 0 }, (name) => ({
    versions: `Quorate ${version}, Node.js ${process.versions.node}, NATS ${findNatsServer().version}${etcd}`,
    method: name in methods ? `${command}: ${methods[name]}` : command,
  }));
  writeFigures({ ...readRecorded(), ...records });
  log(`recorded: ${Object.keys(records).join(', ') || 'nothing'}`);
  const rows = [results.headline, results.tail, results.slowDisk].flatMap((each) => each?.rows[ETCD] ?? []);
  const refused = refusalsOf(rows).map((refusal) => `not written: ${refusal}`);
  if (refused.length > 0) refused.push('Stop other work on this machine, and run the part again.');
  const gaps = [...incomplete, ...refused];
  if (gaps.length > 0) throw new Error(gaps.join('\n'));
}

async function part(name: string, work: () => Promise<Partial<Results>>): Promise<void> {
  const found = await attempt(name, work);
  results = { ...results, ...found };
  save(`unfinished: the run has come as far as "${name}"`);
  log(`${name} is over, ${Math.round((performance.now() - began_ms) / 1_000)} s into the run`);
}

/** The parts for which all systems run side by side. */
async function benchSideBySide(): Promise<void> {
  const { cases, delay, watching } = options;
  if (cases.length + watching.length === 0 && !delay) return;
  const running = new Map<System, Cluster>();
  const delayOf = async (system: System, cluster: Cluster) => ({
    system: system.name,
    value: await measureDelay(system, cluster),
  });
  for (const system of systems) {
    await attempt(`${system.name}: starting`, async () => running.set(system, await system.start()));
  }
  try {
    if (cases.length > 0) await part('operations', async () => ({ rows: await benchThroughput(running, options) }));
    if (delay) await part('delay', async () => ({ delay: await inTurns('delay', running, hasEtcdSemantics, delayOf) }));
    if (watching.length > 0)
      await part('watches and leases', async () => ({ watching: await benchWatching(running, options) }));
  } finally {
    for (const cluster of running.values()) signalAll(cluster, 'SIGCONT');
    await Promise.all([...running].map(([{ name }, cluster]) => attempt(`${name}: stopping`, () => cluster.stop())));
  }
}

if (options.headline.cases.length > 0)
  await part('headline', async () => ({ headline: await benchHeadline(systems, options.headline) }));
if (options.tail.cases.length > 0)
  await part('tail', async () => ({ tail: await benchHeadline(systems, options.tail) }));
if (options.slowDisk.rows.length > 0)
  await part('slow-disk', async () => ({ slowDisk: await benchSlowDisk(systems, options.slowDisk) }));
if (options.calls) await part('calls', async () => ({ calls: await benchCalls() }));
if (options.pods > 0) await part('kubernetes', async () => ({ kubernetes: await benchControlPlane(systems, options) }));
await benchSideBySide();
for (const row of options.electionRows) {
  await part(`election: ${row.name}`, async () => {
    const found = await benchElection(systems, row, options.elections);
    return found ? { elections: [...results.elections, found] } : {};
  });
}
if (options.crash_keys > 0) await part('crash', async () => ({ crash: await benchCrash(systems, options) }));
for (const system of options.big_keys > 0 ? systems.filter(hasMembers) : []) {
  await part(`${system.name}: big`, async () => ({ big: [...results.big, await benchBig(system, options)] }));
}
for (const system of options.bulk_keys > 0 ? systems.filter(hasEtcdSemantics) : []) {
  await part(`${system.name}: bulk`, async () => ({
    bulk: [...results.bulk, await benchBulk(system, options.bulk_keys)],
  }));
}
if (options.start_keys > 0)
  await part('start', async () => ({ start: await benchStart(systems.filter(hasMembers), options) }));
if (options.backup_keys.length > 0) await part('backup', async () => ({ backup: await benchBackup(systems, options) }));
if (options.rewind_keys > 0) await part('rewind', async () => ({ rewind: await benchRewind(options.rewind_keys) }));
if (options.memory_keys > 0) await part('memory', async () => ({ memory: await benchMemory(options.memory_keys) }));
if (options.join_keys > 0) await part('join', async () => ({ join: await benchJoin(options) }));
if (options.auth_cases.length > 0) await part('auth', async () => ({ auth: await benchAuth(options) }));
if (options.archive) await part('archive', async () => ({ archive: await benchArchive(options) }));
if (options.limits) await part('limits', async () => ({ limits: await benchLimits(options) }));
if (options.replica_keys > 0) await part('replica', async () => ({ replica: await benchReplica(options) }));
if (options.followers) await part('followers', async () => ({ followers: await benchFollowers() }));
if (options.overload) await part('overload', async () => ({ overload: await benchOverload(systems) }));
if (options.tasks) await part('tasks', async () => ({ tasks: await benchTasks(systems) }));
if (options.workflows) await part('workflows', async () => ({ workflows: await benchWorkflows(options.plan.seconds) }));
if (options.jetstream) await part('jetstream', async () => ({ jetstream: await benchJetStream() }));
if (options.http2) await part('http2', async () => ({ http2: await benchHttp2() }));
if (options.hop_cases.length > 0) await part('hop', async () => ({ hop: await benchSecondHop(options) }));
if (options.sites.rows.length > 0)
  await part('sites', async () => ({ sites: await benchSites(systems, options.sites) }));
if (options.threeSites) await part('three-sites', async () => ({ threeSites: await benchThreeSites(systems) }));
if (options.soak_minutes > 0) await part('soak', async () => ({ soak: await soak(options.soak_minutes) }));
const casesInRounds = Object.values({ ...results.headline?.cases, ...results.tail?.cases, ...results.slowDisk?.cases });
if (casesInRounds.some(({ failure }) => failure !== undefined)) process.exitCode = 1;
process.stdout.write(`${save()}\n${file}.json\n`);
if (options.write) await attempt('--write', record);
