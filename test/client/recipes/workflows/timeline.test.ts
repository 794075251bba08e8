/**
 * The log of an instance depends only on the times of its events (timeline.ts). It does not depend on when owners run,
 * how slow their requests are, how small their batches are, or for how long the instance is set aside.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, createWorkflow } from '../../../../client/index.js';
import { chartOf } from '../../../../client/recipes/workflows/chart.js';
import { readInstance } from '../../../../client/recipes/workflows/operations.js';
import { own } from '../../../../client/recipes/workflows/owner.js';
import { keysOf, queueOf, statusOf } from '../../../../client/recipes/workflows/records.js';
import { batchSizes } from '../../../../client/scope/batch-sizes.js';
import { Scope } from '../../../../client/scope/scope.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../../support/seeds.js';
import { sleep } from '../../manual-clock.js';
import { modelCluster, tellTime } from '../../model-client.js';
import { drawSmallBatches } from '../small-batches.js';
import { type Delays, logAt, type Sent, type Stamped, timelineMachine } from './timeline.js';

/** All are in partition 1. The keys of one begin like those of the next. */
const IDS = ['a', 'a0', 'a/1', 'q'];
const TYPES = ['note', 'flip', 'flip', 'remind', 'remind', 'remind', 'forget'] as const;
const QUIET: Delays = { dusk: 1e9, owl: 1e9, dawn: 1e9 };
/** Timers that come often would wake an instance that an owner has forgotten, so half of the runs have none. */
const DELAYS: readonly Delays[] = [
  { dusk: 170, owl: 60, dawn: 240 },
  { dusk: 90, owl: 10, dawn: 50 },
  QUIET,
  { dusk: 1e9, owl: 30, dawn: 1e9 },
];
const TRAVEL_MS = [0, 0, 0, 0, 10, 40];
/** An owner knows the time only as well as its last response has shown it. */
const LAG_MS = Math.max(...TRAVEL_MS);
const REMOVE_AFTER_MS = 5_000;

interface Life {
  readonly id: string;
  readonly started_ms: number;
  /** Those that were accepted, and not skipped. */
  events: Stamped[];
}

class Run {
  readonly #cluster = modelCluster();
  readonly #lives: Life[] = [];
  readonly #cured = new Set<number>();
  readonly #acted: string[] = [];
  readonly #reports: unknown[] = [];
  readonly #machine;
  readonly #options = { removeAfterMs: REMOVE_AFTER_MS };
  readonly #flow;
  /** By how much the members' clocks disagree. An event counts as that much later. */
  readonly #doubt_ms: number;
  #owner: AbortController | undefined;
  /** Until the owner stops. */
  #travelsLeft = Infinity;
  #drawTravel = (): number => this.chance.pick(TRAVEL_MS);
  #isCalm = false;
  #events = 0;

  constructor(
    private readonly chance: Chance,
    private readonly delays: Delays,
  ) {
    this.#machine = timelineMachine(delays, {
      taste: (number) => assert.ok(this.#cured.has(number), 'it is poison'),
      act: (entry) => this.#acted.push(entry),
    });
    this.#flow = createWorkflow(this.#cluster.client, 'w', this.#machine, this.#options);
    this.#doubt_ms = chance.pick([0, 0, 50]);
    tellTime(this.#cluster.client, this.#doubt_ms);
  }

  async play(): Promise<void> {
    const { chance } = this;
    const { clock } = this.#cluster;
    const poisonShare = chance.pick([0, 0.1, 0.2]);
    for (const id of IDS.slice(0, chance.pick([1, 2, 4]))) await this.#start(id);
    for (let step = 0; step < 30; step++) {
      const life = chance.pick(this.#lives);
      if (chance.happens(0.2)) this.#toggleOwner();
      const isRetried = chance.happens(0.4) && (await this.#retry(life));
      if (chance.happens(isRetried ? 0.5 : 0.05)) await this.#interruptOwner();
      for (let left = chance.pick([0, 1, 1, 2, 6]); left > 0; left--) {
        await this.#send(life, chance.happens(poisonShare) ? 'poison' : chance.pick(TYPES));
        await clock.pass(chance.pick([0, 0, 10]));
      }
      await clock.pass(chance.pick([0, 0, 10, 10, 30, 100]));
      await this.#check(life);
      if (chance.happens(0.25)) await this.#settle(chance.happens(0.3));
    }
    await this.#finish();
  }

  /** An owner finds timers that are due, held letters, and letters from before and after the timers. */
  async playOutage(): Promise<void> {
    const { chance } = this;
    const life = await this.#start('a');
    const sendSome = async (type: Sent['type'], count_max: number): Promise<void> => {
      for (let left = chance.below(0, count_max + 1); left > 0; left--) await this.#send(life, type, 300);
    };
    await sendSome('remind', 6);
    if (chance.happens(0.5)) await this.#send(life, 'poison');
    await sendSome('note', 5);
    await this.#settle(false);
    this.#owner?.abort();
    await this.#retry(life);
    await sendSome('note', 2);
    await this.#cluster.clock.pass(chance.pick([0, 400, 400]));
    await sendSome('note', 2);
    await (chance.happens(0.5) ? this.#interruptOwner() : this.#settle(false));
    // The second letter comes during the turn of the first.
    await this.#send(life, 'note');
    await this.#cluster.clock.pass(chance.pick([10, 40]));
    await this.#send(life, 'note');
    await this.#settle(false);
    this.#owner?.abort();
  }

  /** Letters come for all instances at once, and one sets a timer. All else overtakes the owner's travel `slow`. */
  async playBurst(slow: number, isOwnerNew: boolean): Promise<void> {
    const { clock } = this.#cluster;
    for (const id of IDS.slice(0, 3)) await this.#start(id);
    if (!isOwnerNew) await this.#settle(false);
    let travels = 0;
    this.#drawTravel = () => (travels++ === slow ? LAG_MS : 0);
    if (isOwnerNew) this.#toggleOwner();
    await Promise.all(this.#lives.map((life, at) => this.#send(life, at === 0 ? 'remind' : 'note', 300)));
    await clock.pass(400);
    await this.#settle(false);
    this.#owner?.abort();
  }

  async #start(id: string): Promise<Life> {
    await this.#flow.start(id, undefined);
    const life = { id, started_ms: this.#now_ms + this.#doubt_ms, events: [] };
    this.#lives.push(life);
    return life;
  }

  get #now_ms(): number {
    return this.#cluster.clock.wall_ms();
  }

  /** The requests of an owner that has stopped may still arrive. */
  #toggleOwner(): void {
    if (this.#owner?.signal.aborted === false) return this.#owner.abort();
    const owner = new AbortController();
    const { signal } = owner;
    this.#owner = owner;
    const travel = (): Promise<void> => {
      if (this.#isCalm) return Promise.resolve();
      if (this.#travelsLeft-- === 0) owner.abort();
      return sleep(this.#cluster.clock, this.#drawTravel());
    };
    const client = this.#cluster.slowClient(travel);
    tellTime(client, this.#doubt_ms, travel);
    const ownership = {
      chart: chartOf('w', this.#machine, this.#options),
      scope: Scope.until(client, signal),
      isOwner: () => compare.version('nobody').equals(0),
      report: (error: unknown) => this.#reports.push(error),
    };
    own(ownership, queueOf('w', 1)).catch((error: unknown) => signal.aborted || this.#reports.push(error));
  }

  /** The owner stops in the middle of its work, and the next one must find what is left. */
  async #interruptOwner(): Promise<void> {
    if (this.#owner?.signal.aborted !== false) this.#toggleOwner();
    this.#travelsLeft = this.chance.below(0, 24);
    for (let left = 8; left > 0 && this.#travelsLeft >= 0; left--) await this.#cluster.clock.pass(LAG_MS);
    this.#travelsLeft = Infinity;
    await this.#settle(false);
  }

  async #send(life: Life, type: Sent['type'], delay_ms = this.chance.pick([0, 0, 10, 60, 300])): Promise<void> {
    const event = { type, number: ++this.#events, delay_ms };
    await this.#flow.send(life.id, event);
    life.events.push({ ...event, at_ms: this.#now_ms + this.#doubt_ms });
  }

  /** Cures the poison, skips it, or lets it fail again. False unless the instance was set aside. */
  async #retry(life: Life): Promise<boolean> {
    const { status, next } = await this.#check(life);
    if (status !== 'setAside') return false;
    const poison = Number(next?.split(' ')[1]);
    const remedy = this.chance.pick(['cure', 'cure', 'skip', 'skip', 'none']);
    if (remedy === 'cure') this.#cured.add(poison);
    if (remedy === 'skip') life.events = life.events.filter(({ number }) => number !== poison);
    assert.ok(await this.#flow.retry(life.id, { skipEvent: remedy === 'skip' }));
    return true;
  }

  #logOf({ started_ms, events }: Life, now_ms: number) {
    return logAt(this.delays, now_ms, started_ms, events);
  }

  async #check(life: Life) {
    const record = await readInstance(Scope.ofCall(this.#cluster.client), 'w', life.id);
    const instance = record?.value ?? assert.fail(`${life.id} is gone`);
    const status = statusOf(instance);
    const log = instance.context['log'] as string[];
    const expected = this.#logOf(life, this.#now_ms);
    assert.deepEqual(
      log,
      expected.slice(0, log.length).map(({ entry }) => entry),
    );
    assert.equal(instance.timeMs, expected[log.length - 1]?.at_ms ?? life.started_ms, 'delays count from this time');
    const next = expected[log.length]?.entry;
    if (status === 'setAside') assert.match(String(next), /^poison/);
    const isHolding = this.#cluster.keys().some((key) => key.startsWith(keysOf('w', life.id).held));
    const isWoken = (instance.wakeMs ?? Infinity) <= this.#now_ms + this.#doubt_ms;
    if (status === 'active' && isHolding) assert.ok(isWoken, 'a timer key brings the next owner to held letters');
    return { status, log, next };
  }

  /** With an owner, every instance catches up or is set aside. No new event has to wake it. */
  async #settle(retries: boolean): Promise<void> {
    this.#isCalm = true;
    if (this.#owner?.signal.aborted !== false) this.#toggleOwner();
    await this.#cluster.clock.pass(2 * LAG_MS);
    for (const life of this.#lives) {
      const { inbox } = keysOf('w', life.id);
      const hasLetters = this.#cluster.keys().some((key) => key.startsWith(inbox));
      if ((await this.#check(life)).status === 'setAside') assert.ok(!hasLetters, 'its letters are out of the way');
      while (retries && (await this.#retry(life))) await this.#cluster.clock.pass(0);
      const { status, log, next } = await this.#check(life);
      if (status === 'setAside') continue;
      assert.ok(log.length >= this.#logOf(life, this.#now_ms - LAG_MS).length, `${life.id} is stuck before ${next}`);
    }
    this.#isCalm = false;
  }

  async #finish(): Promise<void> {
    const { client, clock, keys } = this.#cluster;
    this.#owner?.abort();
    await clock.pass(2 * LAG_MS);
    for (const life of this.#lives) {
      for (const type of ['poison', 'finish', 'note', 'note'] as const) await this.#send(life, type);
    }
    const removed_ms = this.#now_ms + this.#doubt_ms + REMOVE_AFTER_MS;
    await this.#settle(true);
    this.#isCalm = true;
    await clock.pass(removed_ms - 1 - this.#now_ms);
    // A result may still arrive, and gives the instance a turn.
    for (const { id } of this.#lives) await client.kv.put(`${keysOf('w', id).inbox}late`, '{}');
    await clock.pass(0);
    const logs: string[] = [];
    for (const life of this.#lives) logs.push(...(await this.#check(life)).log);
    await assert.rejects(this.#flow.start('a', undefined), /exists already/);
    assert.deepEqual(this.#acted.toSorted(), logs.toSorted(), 'each plain action has run once');
    await clock.pass(1 + LAG_MS);
    assert.deepEqual(keys(), []);
    assert.deepEqual(
      this.#reports.filter((error) => !/is set aside, because the event poison has failed/.test(String(error))),
      [],
    );
    this.#owner?.abort();
  }
}

test('[safety] events and timers are applied once, in the order of their times, whatever the owners meet', (t) =>
  forSeeds(16, async (seed) => {
    const chance = createChance(seed);
    drawSmallBatches(t, chance);
    await new Run(chance, DELAYS[seed % DELAYS.length] ?? assert.fail()).play();
  }));

test('[safety] an owner catches up in order, wherever the end of a turn falls among timers and letters', (t) =>
  forSeeds(130, (seed) => {
    const chance = createChance(seed);
    drawSmallBatches(t, chance);
    return new Run(chance, QUIET).playOutage();
  }));

test('[safety] an owner misses no letter and no timer of a burst, whichever one of its requests is slow', (t) =>
  forSeeds(32, async (seed) => {
    const chance = createChance(seed);
    drawSmallBatches(t, chance);
    // So the owner stops watching, and reads the inbox again.
    batchSizes.owner_page_keys = 1;
    for (const isOwnerNew of [false, true]) await new Run(chance, QUIET).playBurst(seed - 1, isOwnerNew);
  }));
