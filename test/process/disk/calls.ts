/**
 * The sweep of failed calls. Each scenario first runs with a trap that only reports, which shows the calls that it
 * makes on each kind of file. Then each of these fails in a row of its own.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { within } from '../../../server/system/clock.js';
import { exitCodes } from '../../../server/errors/exit-codes.js';
import { until } from '../../support/until.js';
import { changedFiles, contentsOf, kindOf, patternOf } from './files.js';
import { call, ignoreCallError, readKeys } from './ledger.js';
import {
  backupFile,
  defragment,
  killedMember,
  laggingMember,
  onlyBackup,
  startWithoutLeader,
  stoppedReplica,
} from './preparations.js';
import { patiently, type Place, type Rig } from './rig.js';
import { Missed, type Preparation, type Row, type Sweep, withoutFault } from './sweep.js';
import type { Trap } from './trap.js';

/** The node waits for ten failures, and then reopens its store for 30 s. The rest is for a busy machine. */
const END_MAX_MS = 120_000;

interface Scenario {
  /** The program whose calls fail. */
  readonly victim: Place;
  readonly preparation?: Preparation;
  /**
   * What a run without a filter takes. `faults`: each call on each kind of file fails with EIO, once and lastingly.
   * `calls`: the seed chooses one fault for each. `files`: it chooses one call and one fault for each kind of file.
   */
  readonly covers: 'faults' | 'calls' | 'files';
  /** Sets the trap, and works until the victim has ended. Returns how it ended. */
  suffer(rig: Rig, trap: Trap): Promise<string>;
  /** Runs once the fault is gone. By default, the victim must start with every key. */
  recover?(rig: Rig): Promise<void>;
}

async function verifyReplica(rig: Rig): Promise<void> {
  rig.ledger.verify(await readKeys(rig.url('r1'), true), 'r1');
}

async function readAndWrite(rig: Rig, node: Place): Promise<void> {
  if (node === 'r1') return verifyReplica(rig);
  rig.ledger.verify(await readKeys(rig.url(node)), node);
  await rig.ledger.put(rig.url(node), ['probe']);
}

/** Returns the exit code. */
async function stop(rig: Rig, node: Place): Promise<number> {
  const code = await rig.program(node).terminate();
  assert(code !== undefined, `SIGTERM does not end ${node}`);
  assert(code === exitCodes.stopped || code === exitCodes.disk, `after SIGTERM, ${node} ended with ${code}`);
  return code;
}

/** The node either serves on until SIGTERM, or ends with the code for a disk error. */
async function servesOrEnds(rig: Rig, node: Place): Promise<string> {
  const program = rig.program(node);
  const serves = async (): Promise<boolean> => {
    await patiently(
      () => readAndWrite(rig, node),
      () => program.hasEnded,
    );
    return true;
  };
  if ((await program.getsReady()) && (await serves().catch(ignoreCallError))) {
    return `served on, and stopped with ${await stop(rig, node)}`;
  }
  assert(program.hasEnded, `${node} hangs: it neither serves nor ends`);
  const code = await program.status;
  // Too low a limit of descriptors is no fault of the disk.
  const lacksDescriptors = code === exitCodes.failed && /EMFILE/.test(program.output);
  assert(code === exitCodes.disk || lacksDescriptors, `${node} ended with ${code}, not with ${exitCodes.disk}`);
  return `ended with ${code}`;
}

/** A fault may pass. While it lasts, the member is not ready, logs the cause and tries again. */
async function keepsFetching(rig: Rig, node: Place, trap: Trap): Promise<boolean> {
  const program = rig.program(node);
  if (trap.isLasting !== true || (await program.getsReady()) || program.hasEnded) return false;
  const failure = new RegExp(`${trap.effect}.*failed to install a snapshot`, 'g');
  const countFailures = (): number => program.output.match(failure)?.length ?? 0;
  const failures = countFailures();
  if (failures === 0) return false;
  await until(`${node} tries again`, () => countFailures() > failures, { every_ms: 500 });
  return true;
}

async function sufferStart(rig: Rig, node: Place, trap: Trap): Promise<string> {
  const store = join(rig.data(node), 'store');
  const before = contentsOf(store);
  rig.trap(node, trap);
  const program = rig.start(node);
  await program.getsReady();
  if (program.hasEnded && program.output.includes('Nothing was changed')) {
    const changed = changedFiles(before, contentsOf(store));
    assert(changed.length === 0, `${node} says "Nothing was changed", but has changed ${changed.join(', ')}`);
  }
  return servesOrEnds(rig, node);
}

/** `work` makes RocksDB write a data file. */
async function sufferWork(rig: Rig, trap: Trap, work: () => Promise<void>): Promise<string> {
  await rig.up();
  const program = rig.program('n1');
  rig.trap('n1', trap);
  const working = work().then(() => true, ignoreCallError);
  if (trap.effect === 'block') {
    await Promise.race([program.getsTrapped(), working]);
    const code = await program.terminate();
    await program.killWithChildren();
    await working;
    assert(code !== undefined, 'SIGTERM does not end n1');
    // A node leaves an unfinished defragmentation behind, and then stops cleanly.
    const isOptional = program.trapped.every(({ path }) => path.endsWith('.sst'));
    assert(code === exitCodes.disk || (code === 0 && isOptional), `after SIGTERM, n1 ended with ${code}`);
    return `stopped with ${code}`;
  }
  const hasWorked = (await working) === true;
  const isDataFileLost = program.trapped.some(({ call, path }) =>
    /^(create|write|sync) .*\.sst$/.test(`${call} ${path}`),
  );
  if (trap.effect !== 'report' && trap.isLasting === true && isDataFileLost) {
    // If only the defragmentation has failed, its caller is told, and the node can go on.
    const code = hasWorked ? await within(END_MAX_MS, program.status) : 'reported';
    assert(code !== undefined, 'n1 cannot write a data file, but runs on and has failed no call');
  }
  return servesOrEnds(rig, 'n1');
}

/** Each start adds a data file, and RocksDB compacts by itself once it has four. */
async function beforeCompaction(rig: Rig): Promise<void> {
  await killedMember(rig);
  for (let starts = 0; starts < 2; starts++) {
    await rig.program('n1').terminate();
    await rig.check();
  }
}

const scenarios: Readonly<Record<string, Scenario>> = {
  start: {
    victim: 'n1',
    preparation: killedMember,
    covers: 'faults',
    suffer: (rig, trap) => sufferStart(rig, 'n1', trap),
  },
  work: {
    victim: 'n1',
    preparation: killedMember,
    covers: 'faults',
    suffer: (rig, trap) =>
      sufferWork(rig, trap, async () => {
        await rig.ledger.fill(rig.url('n1'), 'new/', 60, 3);
        await call(rig.url('n1'), 'kv/compaction', { revision: rig.ledger.revision, physical: true });
        await defragment(rig);
      }),
  },
  // The log begins a segment and removes one. RocksDB flushes its write buffer and compacts, both in the background.
  bulk: {
    victim: 'n1',
    preparation: beforeCompaction,
    covers: 'calls',
    suffer: (rig, trap) =>
      sufferWork(rig, trap, async () => {
        for (let puts = 0; puts < 72; puts++) await rig.ledger.put(rig.url('n1'), ['large'], 1_000_000);
        await rig.ledger.fill(rig.url('n1'), 'new/', 120, 1);
      }),
  },
  'first-start': {
    victim: 'n1',
    covers: 'files',
    suffer: (rig, trap) => sufferStart(rig, 'n1', trap),
  },
  snapshot: {
    victim: 'n3',
    preparation: laggingMember,
    covers: 'files',
    async suffer(rig, trap) {
      await startWithoutLeader(rig, 'n3');
      rig.trap('n3', trap);
      rig.start('n1');
      if (await keepsFetching(rig, 'n3', trap)) return `kept trying, and stopped with ${await stop(rig, 'n3')}`;
      return servesOrEnds(rig, 'n3');
    },
    recover: (rig) => rig.check(['n1', 'n3']),
  },
  // The cluster is down, so the replica cannot copy its keys again.
  replica: {
    victim: 'r1',
    preparation: stoppedReplica,
    covers: 'files',
    suffer: (rig, trap) => sufferStart(rig, 'r1', trap),
    async recover(rig) {
      await rig.up(['r1']);
      await verifyReplica(rig);
    },
  },
  restore: {
    victim: 'n1',
    preparation: onlyBackup,
    covers: 'files',
    async suffer(rig, trap) {
      rig.trap('n1', trap);
      const code = await within(END_MAX_MS, rig.restore('n1', backupFile(rig)).status);
      assert(code !== undefined, 'restore hangs');
      // Its manual promises 3 only for a full disk.
      const failures = trap.effect === 'ENOSPC' ? [exitCodes.disk] : [exitCodes.disk, exitCodes.badConfiguration];
      assert(code === 0 || failures.some((failure) => failure === code), `restore ended with ${code}`);
      return `ended with ${code}`;
    },
    async recover(rig) {
      const isComplete = (await rig.program('n1').status) === 0 || existsSync(join(rig.data('n1'), 'identity.json'));
      if (!isComplete) assert((await rig.restore('n1', backupFile(rig)).status) === 0, 'a second restore fails');
      await rig.check();
    },
  },
};

/** For each call and kind of file, how often the scenario makes it. */
function record(sweep: Sweep, scenario: Scenario): Promise<ReadonlyMap<string, number>> {
  return sweep.withRig(async (rig) => {
    if (scenario.preparation !== undefined) await sweep.load(rig, scenario.preparation);
    await withoutFault(rig, scenario.suffer(rig, { calls: '*', files: '*', effect: 'report', isLasting: true }));
    const counts = new Map<string, number>();
    for (const { call, path } of rig.program(scenario.victim).trapped) {
      const target = `${call} ${kindOf(relative(rig.data(scenario.victim), path))}`;
      counts.set(target, (counts.get(target) ?? 0) + 1);
    }
    return counts;
  });
}

function effectsOn(scenario: string, call: string, kind: string): Trap['effect'][] {
  const effects: Trap['effect'][] = ['EIO'];
  if (['create', 'write', 'mkdir', 'link'].includes(call)) effects.push('ENOSPC');
  if (['create', 'open', 'list'].includes(call)) effects.push('EMFILE');
  if (scenario === 'work' && call === 'sync' && /^log\/|\.(log|sst)$/.test(kind)) effects.push('block');
  return effects;
}

function rowsFor(sweep: Sweep, name: string, scenario: Scenario, target: string, count: number): Row[] {
  const [call = '', kind = ''] = target.split(' ');
  const rowOf = (effect: Trap['effect'], isLasting: boolean): Row => {
    const rowName = `${name} ${target} ${effect} ${isLasting ? 'lasting' : 'once'}`;
    const groups = {
      faults: effect === 'ENOSPC' || effect === 'EMFILE' ? `${name} ${call} ${effect}` : rowName,
      calls: `${name} ${target}`,
      files: `${name} ${kind}`,
    };
    return {
      name: rowName,
      group: groups[scenario.covers],
      async run(rig, _below, skip) {
        if (scenario.preparation !== undefined) await sweep.load(rig, scenario.preparation);
        const trap = { calls: call, files: patternOf(kind), effect, isLasting, skip: skip(count) };
        const ending = await scenario.suffer(rig, trap);
        if (rig.program(scenario.victim).trapped.length === 0) throw new Missed(`call ${trap.skip + 1} was never made`);
        await rig.kill();
        await (scenario.recover?.(rig) ?? rig.check());
        return `call ${trap.skip + 1} of ${count}: ${ending}`;
      },
    };
  };
  return effectsOn(name, call, kind).flatMap((effect) =>
    effect === 'block' ? [rowOf(effect, true)] : [rowOf(effect, false), rowOf(effect, true)],
  );
}

export async function callRows(sweep: Sweep): Promise<readonly Row[]> {
  const wanted = Object.entries(scenarios).filter(([name]) => sweep.mayWant(name, Object.keys(scenarios)));
  const rows = await sweep.map(wanted, async ([name, scenario]) => {
    const counts = await record(sweep, scenario);
    return [...counts].flatMap(([target, count]) => rowsFor(sweep, name, scenario, target, count));
  });
  return rows.flat();
}
