/**
 * A chaos run is a series of rounds on one deployment. In a round, callers work while faults strike. Then all comes to
 * rest, the round's record is checked, and a recovery follows. A last round without faults shows that it has worked.
 */
import { pause } from '../../../server/system/clock.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import { inTime, PATIENCE_MS } from '../../support/until.js';
import { callers } from './callers/all.js';
import { KeyCallers } from './callers/keys.js';
import { untilAllWork } from './callers/repeat.js';
import { Views } from './callers/views.js';
import { startWatchers } from './callers/watchers.js';
import { Witnesses } from './callers/witnesses.js';
import { type Breach, breachesOf, breachesSoFar, type CheckName } from './checks/all.js';
import { Deployment } from './deployment.js';
import { type FaultName, faultOf } from './faults/all.js';
import { recoveries, type RecoveryName, rehearseRestores } from './faults/recoveries.js';
import { Ledger, modelKv, readAll } from './ledger.js';
import { hasWaitedInVain, insist } from './patience.js';
import type { Plan } from './plans.js';
import { DOCUMENTS, emptyRecord, KEYS, type Measurement, now_ms, RECIPES, type RoundRecord } from './record.js';
import { errorLines, type Failure, keepFailure, newFailureDirectory, roundText } from './report.js';
import type { Round } from './round.js';
import { Deck, Schedule } from './schedule.js';

const TURNS_PER_ROUND = 10;
/** A fault or a recovery has several waits, each of which names what is stuck when it runs out. */
const STEP_MS_MAX = 4 * PATIENCE_MS;
/** The callers go on for so long after the last fault of a round. */
const CALM_MS = 2_000;
const MARKER = `${DOCUMENTS}marker`;
const CHECKS_OF_RECOVERIES: CheckName[] = [
  'the archive has every change',
  'a restore equals what callers saw',
  'a lost history raises the alarm, and nothing else does',
  'a replica answers every local read, and ends equal to the cluster',
];

export interface Observer {
  readonly log: (line: string) => void;
  /** Gets the record of each round that has passed, with its recovery. */
  readonly onRound?: (record: RoundRecord) => void;
}

/** Resolves with the first failure, or with null. */
export async function runChaos(plan: Plan, observer: Observer): Promise<Failure | null> {
  const deployment = await Deployment.layOut(plan.natsServers, plan.round_trip_ms);
  const run = new Run(plan, deployment, observer);
  const breaches = await run.toEnd().catch(async (error: unknown) => {
    // A wait may have run out because a process has ended.
    const ended = hasWaitedInVain(error) ? await deployment.assertRunning().then(() => [], errorLines) : [];
    const stuck = { promise: 'everything recovers from a fault', details: [...errorLines(error), ...ended] };
    return [stuck, ...breachesSoFar(run.record)];
  });
  run.stop();
  if (breaches.length === 0) {
    await deployment.stop();
    return null;
  }
  const failure = { seed: plan.seed, breaches, record: run.record, directory: newFailureDirectory(plan.seed) };
  keepFailure(failure, run.lines);
  await deployment.stop(failure.directory);
  return failure;
}

class Run {
  /** Of the present round. */
  record = emptyRecord(0);
  readonly lines: string[] = [];
  readonly #measurements: Measurement[] = [];
  readonly #successes = new Map<string, number>();
  readonly #chance: Chance;
  readonly #schedule: Schedule;
  readonly #recoveries: Deck<RecoveryName>;
  readonly #stopped = new AbortController();
  /** Of the present round. */
  #ending = new AbortController();
  #end_ms = Infinity;
  #markers = 0;

  constructor(
    private readonly plan: Plan,
    private readonly deployment: Deployment,
    private readonly observer: Observer,
  ) {
    this.#chance = createChance(plan.seed);
    this.#schedule = new Schedule(plan.faults, plan.overlap, this.#chance.fork());
    this.#recoveries = new Deck(plan.recoveries, this.#chance.fork());
  }

  async toEnd(): Promise<Breach[]> {
    const { plan, deployment } = this;
    const needs = plan.faults.map((name) => faultOf(name).needs);
    const hasSmallDisks = needs.includes('small disks');
    await deployment.start({ ...plan, hasSmallDisks, beginsReleased: needs.includes('the last release') });
    const views = await Views.open(deployment);
    const witnesses = await Witnesses.open(deployment, this.#stopped.signal);
    this.#end_ms = now_ms() + plan.seconds * 1_000;
    let isRecovered = false;
    for (let number = 1; this.#hasTime || isRecovered; number++) {
      const hasFaults = this.#hasTime;
      const round = await this.#begin(number, views, witnesses);
      await this.#play(round, views, hasFaults);
      this.#log(`round ${number}: ${roundText(round.record)}`);
      const breaches = breachesOf(round.record);
      if (breaches.length > 0) return breaches;

      const recovery = hasFaults && !this.#isSteady ? this.#recoveries.draw() : undefined;
      isRecovered = recovery !== undefined;
      if (hasFaults && plan.recoveries.length > 0) await this.#rehearse(round);
      if (recovery !== undefined) await this.#recover(recovery, round);
      const later = breachesOf(round.record, CHECKS_OF_RECOVERIES);
      if (later.length > 0) return later;
      this.observer.onRound?.(round.record);
      if (isRecovered) await this.#mark(views);
    }
    return [];
  }

  stop(): void {
    this.#ending.abort();
    this.#stopped.abort();
  }

  get #hasTime(): boolean {
    return now_ms() < this.#end_ms;
  }

  get #isSteady(): boolean {
    return now_ms() > this.#end_ms - this.plan.steady_seconds * 1_000 && this.plan.steady_seconds > 0;
  }

  readonly #log = (line: string): void => {
    const timed = `${new Date().toISOString().slice(11, 23)}  ${line}`;
    this.lines.push(timed);
    this.observer.log(timed);
  };

  async #begin(number: number, views: Views, witnesses: Witnesses): Promise<Round> {
    const { deployment } = this;
    const { operator } = deployment;
    const record = emptyRecord(number, this.#measurements);
    this.record = record;
    this.#ending = new AbortController();
    for (const prefix of [KEYS, RECIPES]) await insist(() => operator.kv.delete(prefix, { prefix: true }));
    record.first = await readAll(operator, await this.#mark(views));
    const ledger = new Ledger(operator, record);
    const keyCallers = new KeyCallers(record.keys);
    const { signal } = this.#ending;
    const successes = this.#successes;
    const chance = this.#chance.fork();
    return { deployment, record, ledger, keyCallers, witnesses, successes, signal, chance, log: this.#log };
  }

  async #play(round: Round, views: Views, hasFaults: boolean): Promise<void> {
    const { deployment, record, ledger } = round;
    const watchers = await startWatchers(withOwnChance(round), this.#stopped.signal);
    const started = new Map(this.plan.callers.map((name) => [name, callers[name](withOwnChance(round))]));
    const working = Promise.all([...started.values(), views.sampleRegularly(round)]);
    // A caller that throws ends the round. Its error is thrown below, when no fault is under way.
    working.catch(() => this.#ending.abort());
    if (hasFaults) await this.#strikeInTurns(round);
    await Promise.race([working, round.keyCallers.oneWrites()]);
    await Promise.race([working, Promise.all([round.keyCallers.allWrite(), untilAllWork(round)])]);
    await pause(CALM_MS);
    this.#ending.abort();
    const endings = [...started].map(([name, caller]) =>
      inTime(`the caller "${name}" ends`, caller, { max_ms: STEP_MS_MAX }),
    );
    await Promise.all([working, ...endings]);

    await round.witnesses.measureReconnect(record);
    round.witnesses.collect(record);
    await watchers.finish(await this.#mark(views));
    views.sample(record);
    await this.#readReplicas();
    await ledger.close(deployment.members);
  }

  async #strikeInTurns(round: Round): Promise<void> {
    const chance = round.chance.fork();
    for (let turn = 0; turn < TURNS_PER_ROUND; turn++) {
      if (round.signal.aborted || (turn >= this.plan.turns_min && !this.#hasTime)) return;
      await round.keyCallers.oneWrites();
      await pause(chance.below(200, 1_500));
      const names = this.#schedule.next(this.#isSteady);
      await allEnded(names.map((name) => this.#strike(name, { ...round, chance: chance.fork() })));
      await round.deployment.assertRunning();
    }
  }

  async #strike(name: FaultName, round: Round): Promise<void> {
    const { record, ledger, chance } = round;
    const { run, restarts, strikes, isLong } = faultOf(name);
    // Of two faults, either may begin in the middle of the other.
    await pause(chance.below(0, this.plan.overlap > 0 ? 1_500 : 1));
    const struck = {
      name,
      hindersArchive: (restarts === true && strikes === 'members') || strikes === 'backups',
      began_ms: now_ms(),
      firstRevision: ledger.revision,
      ended_ms: Infinity,
      lastRevision: Infinity,
    };
    record.faults.push(struck);
    this.#log(`${name} …`);
    await inTime(`"${name}" has healed`, run(round), { max_ms: (isLong ? 2 : 1) * STEP_MS_MAX });
    struck.ended_ms = now_ms();
    struck.lastRevision = ledger.revision;
    this.#log(`${name}: healed`);
  }

  async #rehearse(round: Round): Promise<void> {
    await inTime('the restores are rehearsed', rehearseRestores(withOwnChance(round)), { max_ms: STEP_MS_MAX });
  }

  async #recover(name: RecoveryName, round: Round): Promise<void> {
    const { run, beside } = recoveries[name];
    const striking = this.#schedule.beside(beside).map((fault) => this.#strike(fault, withOwnChance(round)));
    this.#log(`${name} …`);
    await allEnded([inTime(`"${name}" is done`, run(withOwnChance(round)), { max_ms: STEP_MS_MAX }), ...striking]);
    await round.witnesses.showWrite();
    round.witnesses.collect(round.record);
    round.record.recovery = name;
  }

  /** Writes a new value, and waits until each replica and each view has it. Gives its revision. */
  async #mark(views: Views): Promise<number> {
    const { deployment } = this;
    this.#markers++;
    const value = `${this.#markers}`;
    await deployment.assertRunning();
    const { header } = await insist(() => deployment.operator.kv.put(MARKER, value));
    for (const { replica } of deployment.sites) await replica.follows(MARKER, value);
    await views.untilAllHave(MARKER, value);
    return header.revision;
  }

  async #readReplicas(): Promise<void> {
    const { deployment, record } = this;
    for (const site of deployment.sites) {
      const client = await deployment.connect('root', site);
      for (const prefix of site.prefixes) {
        const { header, kvs } = await insist(() => client.kv.get(prefix, { prefix: true, serializable: true }));
        record.replicaCopies.push({ holder: site.name, prefix, revision: header.revision, kvs: kvs.map(modelKv) });
      }
      await deployment.disconnect(client);
    }
  }
}

const withOwnChance = (round: Round): Round => ({ ...round, chance: round.chance.fork() });

/** If one fails, the others are still awaited: they must not start a process after the run has ended. */
async function allEnded(steps: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(steps);
  await Promise.all(steps);
}
