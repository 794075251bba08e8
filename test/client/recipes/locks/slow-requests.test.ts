/**
 * Callers share holder objects, and each of their requests, responses and events takes its own time. Meanwhile they
 * give up, an operator edits or deletes the keys of those inside, and other keys come that look like contenders.
 * A limit may refuse their watchers. Outsiders observe an election, and ask for its leader.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as quorate from '../../../../client/index.js';
import { isError, limitError } from '../../../../common/api/errors.js';
import { toText } from '../../../../common/base/bytes.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../../support/seeds.js';
import { follow } from '../../client-of.js';
import { sleep } from '../../manual-clock.js';
import { modelCluster } from '../../model-client.js';
import { numbers } from '../crowd.js';
import { type AnyHolder, HOLDERS } from '../holders.js';
import { drawSmallBatches } from '../small-batches.js';

/** The longest is too late to grant a lock without another read. */
const TRAVEL_MS = [0, 0, 0, 1, 5, 20, 20, 700];
const PAUSE_MS = [0, 1, 10, 100, 1_000];

interface Visit {
  readonly token: number;
  isDeleted: boolean;
}

/** A holder object, and what its callers know together. */
interface Shared {
  readonly holder: AnyHolder;
  /** The calls that have yet to win, in order. */
  readonly waiting: Set<object>;
  inside: Visit | undefined;
  lastToken: number;
}

class Run {
  readonly #cluster = modelCluster();
  readonly #objects: Shared[] = [];
  readonly #data: string[] = [];

  constructor(
    private readonly chance: Chance,
    /** How many objects may hold at a time. */
    private readonly places: number,
  ) {}

  async play(create: (session: quorate.Session, name: string) => AnyHolder, isElection: boolean): Promise<void> {
    const { chance } = this;
    const { clock, keys, slowClient } = this.#cluster;
    const refusedShare = chance.pick([0, 0.5, 1]);
    this.#cluster.beforeWatch = () => {
      if (chance.happens(refusedShare)) throw limitError(1, 'no more watchers');
    };
    for (let left = chance.below(1, 4); left > 0; left--) {
      const session = await quorate.openSession(slowClient(() => sleep(clock, chance.pick(TRAVEL_MS))));
      this.#objects.push({ holder: create(session, 'job'), waiting: new Set(), inside: undefined, lastToken: 0 });
    }
    const callers = this.#objects.flatMap((shared) => numbers(chance.below(2, 4)).map(() => this.#call(shared)));
    const outcome = follow(
      isElection ? this.#observeDuring(Promise.all(callers)) : Promise.all(callers).then(() => undefined),
    );
    await clock.pass(600_000);
    assert.ifError(outcome.error);
    assert.equal(outcome.state, 'ok', 'every caller gets its turn');
    assert.deepEqual(keys(), this.#data);
  }

  #pause(): Promise<void> {
    return sleep(this.#cluster.clock, this.chance.pick(PAUSE_MS));
  }

  /** Outsiders are told only of candidates that have led, and an observer always gets to the last of them. */
  async #observeDuring(campaigns: Promise<unknown>): Promise<void> {
    const { client, clock, slowClient } = this.#cluster;
    const outsider = slowClient(() => sleep(clock, this.chance.pick(TRAVEL_MS)));
    let isOver = false;
    const ask = async (): Promise<void> => {
      while (!isOver) {
        const leader = await quorate.leaderOf(outsider, 'job').catch((error: unknown) => {
          assert.ok(isError(error, 'ElectionNoLeader'), String(error));
        });
        if (leader !== undefined) await this.#checkLeader(leader);
        await this.#pause();
      }
    };
    const observe = async (): Promise<void> => {
      let last = 0;
      for await (const leader of quorate.observeLeader(outsider, 'job')) {
        assert.ok(leader.modRevision !== last, 'an observer is told of each value once');
        last = leader.modRevision;
        await this.#checkLeader(leader);
        if (toText(leader.value) === 'last') return;
      }
    };
    const election = quorate.createElection(await quorate.openSession(client), 'job');
    const finish = async (): Promise<void> => {
      await campaigns.finally(() => (isOver = true));
      await election.campaign('last');
    };
    await Promise.all([finish(), observe(), ask(), ask(), ask()]);
    await election.resign();
  }

  async #checkLeader({ key, createRevision }: quorate.KeyValue): Promise<void> {
    const { kvs } = await this.#cluster.client.kv.get('job/', { prefix: true });
    const isData = (each: Uint8Array): boolean => this.#data.includes(toText(each) ?? '');
    assert.ok(!isData(key), 'the leader is a candidate');
    const older = kvs.filter((kv) => kv.createRevision < createRevision && !isData(kv.key));
    assert.deepEqual(older, [], 'no candidate is ahead of the leader');
  }

  /** An edited key has no lease, so only a look at the lease in its name tells it from the data behind it. */
  async #hideAmongData(key: string): Promise<void> {
    const { kv } = this.#cluster.client;
    await kv.put(key, 'edited');
    for (let left = this.chance.below(0, 6); left > 0; left--) {
      const other = `job/a${this.#data.length}`;
      this.#data.push(other);
      for (const value of ['new', 'edited']) await kv.put(other, value);
    }
  }

  async #call(shared: Shared): Promise<void> {
    for (let round = 0; round < 5; round++) {
      await this.#pause();
      const token = await this.#enter(shared);
      if (token !== undefined) await this.#stay(shared, token);
    }
  }

  /** Undefined if it has given up, or was refused for a good reason. */
  async #enter(shared: Shared): Promise<number | undefined> {
    const { holder, waiting } = shared;
    const timeoutMs = this.chance.happens(0.2) ? this.chance.pick(PAUSE_MS) : undefined;
    const call = {};
    waiting.add(call);
    try {
      const token = await holder.enter({ timeoutMs });
      assert.ok(waiting.values().next().value === call, 'the oldest call wins');
      return token;
    } catch (error) {
      if (error instanceof quorate.LockLostError) {
        assert.ok(shared.inside?.isDeleted, 'a call is refused only behind a hold that is lost');
        assert.equal(waiting.size, 1, 'and only if it is alone there');
        assert.equal(holder.state().held, false);
      } else if (timeoutMs === undefined || !(error instanceof quorate.QuorateError)) throw error;
      return undefined;
    } finally {
      waiting.delete(call);
    }
  }

  async #stay(shared: Shared, token: number): Promise<void> {
    const { kv } = this.#cluster.client;
    const { holder } = shared;
    assert.equal(shared.inside, undefined, 'one caller of an object is inside');
    assert.ok(token > shared.lastToken, 'each caller has a token of its own');
    const visit = { token, isDeleted: false };
    shared.inside = visit;
    shared.lastToken = token;
    const holding = this.#objects.filter(({ inside }) => inside?.isDeleted === false);
    assert.ok(holding.length <= this.places, 'too many hold it');
    if (this.chance.happens(0.15)) await this.#hideAmongData(holder.state().key ?? '');
    await this.#pause();
    visit.isDeleted = this.chance.happens(0.2);
    if (visit.isDeleted) await kv.delete(holder.state().key ?? '');
    await this.#pause();
    assert.equal(holder.state().token, token);
    assert.ok(holder.state().held || visit.isDeleted);
    assert.equal((await kv.txn().if(holder.guard()).commit()).succeeded, !visit.isDeleted);
    shared.inside = undefined;
    await holder.leave();
  }
}

const PLACES: Readonly<Record<string, number>> = { 'createRwMutex read': Infinity, 'createSemaphore of 2': 2 };

for (const [row, [name, create]] of Object.entries(HOLDERS).entries()) {
  test(`[safety] ${name}: callers take turns, whichever request is slow`, (t) => {
    // The model's watchers never say that they are connected, so an observer logs a lapse.
    t.mock.method(console, 'error', () => undefined);
    return forSeeds(6, (seed) => {
      const chance = createChance(100 * row + seed);
      drawSmallBatches(t, chance);
      return new Run(chance, PLACES[name] ?? 1).play(create, name === 'createElection');
    });
  });
}
