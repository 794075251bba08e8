/**
 * `npm run bench`: Quorate beside etcd and JetStream's key-value store, where they are installed, in one run. Flags:
 *
 *   --only put,get,… --skip big    parts: put, get, get-serializable, mixed, txn, range, watch, stalled,
 *                                  leases, election, big; only if --only names them: join (Quorate alone), backup
 *   --systems quorate,etcd-api,etcd,jetstream   --callers 1,100,1000   --seconds 5   --rounds 1   --connections N
 *   --leases 100000 (with `--only leases`: so many, and what they cost the puts beside them)
 *   --elections 7   --keys 1000000 (of `big`, `join` and `backup`, which takes a list too)   --restarts 3 (of `big`)
 *   --write (the results into docs/performance.md)
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Backup, benchBackup } from './backup/backup.js';
import { backupAsMarkdown } from './backup/report.js';
import { benchBig } from './big.js';
import type { Big } from './big.js';
import { writeIntoDocument } from './document.js';
import { benchElection } from './election.js';
import { findEtcd } from './etcd.js';
import { findEtcdApi } from './etcd-api.js';
import { findJetStream } from './jetstream.js';
import { benchJoin, joinAsMarkdown } from './join.js';
import { describeMachine } from './machine.js';
import { readOptions } from './options.js';
import type { BenchOptions } from './options.js';
import { findQuorate } from './quorate.js';
import { asMarkdown } from './report.js';
import type { Report } from './report.js';
import type { Cluster, System } from './system.js';
import { benchWatching } from './watching.js';
import { benchThroughput, signalAll, WARM_UP } from './throughput.js';

const projectRoot = fileURLToPath(new URL('../../../', import.meta.url));
const log = (text: string): void => void process.stderr.write(`bench: ${text}\n`);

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

async function benchSmall(systems: readonly System[], options: BenchOptions) {
  const running = new Map<System, Cluster>();
  try {
    if (options.cases.length + options.watching.length + options.elections === 0)
      return { rows: [], watching: [], elections: [] };
    for (const system of systems) running.set(system, await system.start());
    return {
      rows: options.cases.length === 0 ? [] : await benchThroughput(running, options, log),
      watching: await benchWatching(running, options.watching, options.manyLeases, log),
      elections: await benchElection(running, options.elections, log),
    };
  } finally {
    for (const cluster of running.values()) {
      signalAll(cluster, 'SIGCONT');
      await cluster.stop();
    }
  }
}

async function bench(options: BenchOptions): Promise<Report & { readonly backup: readonly Backup[] }> {
  const began_ms = performance.now();
  const machine = describeMachine();
  const systems = await findSystems(options.systems);
  const { rows, watching, elections } = await benchSmall(systems, options);
  const big: Big[] = [];
  if (options.big_keys > 0) {
    for (const system of systems) if (system.hasMembers) big.push(await benchBig(system, options, log));
  }
  const backup = await benchBackup(systems, options, log);
  const { plan, rounds } = options;
  const everywhere =
    `values of ${plan.value_bytes} B, ${plan.keys.toLocaleString('en')} keys, every write synced; clusters and load ` +
    `on one machine, the other clusters paused; each warmed up by ${WARM_UP.callers} callers for ` +
    `${2 * WARM_UP.seconds} s, then ${plan.seconds} s a case after ${plan.warm_seconds} s` +
    (rounds > 1 ? `, medians of ${rounds} rounds` : '') +
    (options.connections === undefined ? '; as many connections as were the fastest in a trial' : '');
  return {
    taken: new Date().toISOString(),
    took_minutes: (performance.now() - began_ms) / 60_000,
    machine,
    notes: [
      ...(backup.length > 0 && rows.length === 0 ? [] : [everywhere]),
      ...systems.flatMap((system) => system.notes),
    ],
    rows,
    watching,
    elections,
    big,
    backup,
  };
}

const options = readOptions();
const report = await bench(options);
const joined = options.join_keys > 0 ? await benchJoin(options, log) : undefined;
const markdown =
  backupAsMarkdown(report.backup) + asMarkdown(report) + (joined === undefined ? '' : `\n${joinAsMarkdown(joined)}`);
const directory = join(projectRoot, 'bench-results');
mkdirSync(directory, { recursive: true });
const name = join(directory, report.taken.replaceAll(':', '-').slice(0, 19));
writeFileSync(`${name}.json`, `${JSON.stringify({ ...report, join: joined }, undefined, 2)}\n`);
writeFileSync(`${name}.md`, markdown);
if (options.write) writeIntoDocument(join(projectRoot, 'docs', 'performance.md'), asMarkdown(report));
process.stdout.write(`${markdown}\n${name}.json\n`);
