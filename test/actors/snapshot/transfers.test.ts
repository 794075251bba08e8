/** Snapshot transfers from a leader to two followers, in seeded orders: slow, lossy, abandoned or never begun. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import type { MessagesByActor, SnapshotMessage } from '../../../actors/shared/messages/addresses.js';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import { snapshotActor } from '../../../actors/snapshot/snapshot.js';
import { limits } from '../../../common/limits.js';
import type { MemberId, SnapshotOffer } from '../../../common/raft-types.js';
import type { SnapshotSink, SnapshotSource } from '../../../store/ports.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { createWorld } from '../../../test-kit/testing/simulated/world.js';
import { failureOf, type SimulationFailure } from '../../simulation/checks/failure.js';
import { comesTo } from '../../simulation/engine/advance.js';
import { clusterOf } from '../../store/kv-steps.js';
import { mark, members } from '../../store/log/log-support.js';
import { testPorts } from '../test-ports.js';

const [leaderId, ...followerIds] = members.map(({ id }) => id) as [MemberId, MemberId, MemberId];
const TICK_MS = 5_000;
const CHUNKS = 40;

type Report = MessagesByActor['raft' | 'log'];

/** What has become of one snapshot, which its index names. */
interface Transfer {
  readonly at: number;
  readonly to: MemberId;
  offer?: SnapshotOffer;
  /** When it was offered, or a chunk was last requested. */
  used_ms: number;
  /** Raft has dropped or replaced it, or was told that it is dropped. */
  isDropped: boolean;
  isClosed: boolean;
  /** The leader responds no more. */
  isCutOff: boolean;
  /** What the follower has reported. */
  readonly outcomes: string[];
}

class Run {
  failure: SimulationFailure | null = null;
  readonly world;
  readonly transfers: Transfer[] = [];
  /** The sinks that are neither finished nor aborted. */
  sinks = 0;
  readonly #clock;
  readonly #leader;

  constructor(seed: number) {
    this.world = createWorld(seed);
    this.#clock = createIncarnation(this.world).clock;
    const kv = { snapshot: () => Promise.resolve(this.#sourceOf(this.transfers.at(-1) as Transfer)) };
    this.#leader = this.#start({ kv }, (report) => this.#leaderReported(report));
    this.#tick();
  }

  readonly fail = (error: unknown): void => void (this.failure ??= failureOf(error));

  /** Some transfers to one follower, one after the other. */
  async serve(to: MemberId): Promise<void> {
    const { chance } = this.world;
    const peers = { pull: (_: MemberId, offer: SnapshotOffer, number: number) => this.#pull(to, offer, number) };
    const snapshots = { receive: () => this.#rest(chance.pick([1, 500])).then(() => this.#sink()) };
    const follower = this.#start({ peers, snapshots }, (report) => this.#followerReported(report));
    for (let n = 0; n < 4; n++) {
      const transfer = await this.#prepare(to);
      const fate = chance.pick(['whole', 'whole', 'abandoned', 'abandoned', 'cut off', 'unheard']);
      if (fate === 'unheard') {
        await this.#until(() => transfer.isDropped, limits.snapshot_idle_ms + 2 * TICK_MS, 'an idle offer is dropped');
        continue;
      }
      follower({ type: 'fetchSnapshot', from: leaderId, snapshot: transfer.offer as SnapshotOffer });
      if (fate !== 'whole') {
        await this.#rest(chance.pick([100, 3_000, 6_000]) * chance.fraction());
        transfer.isCutOff = fate === 'cut off';
        if (transfer.isCutOff) await this.#rest(3_000);
        follower({ type: 'abandonSnapshot' });
      }
      await this.#until(() => transfer.outcomes.length > 0, 300_000, 'a fetch ends');
      if (fate === 'whole') assert.deepEqual(transfer.outcomes, ['install'], 'a transfer that moves is finished');
      if (chance.happens(0.5)) this.#drop(transfer);
    }
  }

  #start(changes: Parameters<typeof testPorts>[0], hear: (report: Report) => void): (message: SnapshotMessage) => void {
    const ports = testPorts({ ...changes, clock: this.#clock, random: this.world.chance.fork() });
    const actor = createActor(snapshotActor, {
      input: { ports, cluster: clusterOf(9n), settings: { cluster_name: 'c' } },
    });
    const others = { send: hear };
    (actor.system as System).get = (address) => (address === 'snapshot' ? actor : others) as ReturnType<System['get']>;
    actor.subscribe({ error: this.fail });
    actor.start();
    return (message) => actor.send(message);
  }

  #tick(): void {
    this.#leader({ type: 'tick', now_ms: this.world.now_ms() });
    this.world.after(TICK_MS, () => this.#tick());
  }

  #rest(delay_ms: number): Promise<void> {
    return new Promise((resolve) => this.world.after(delay_ms, resolve));
  }

  async #until(holds: () => boolean, within_ms: number, what: string): Promise<void> {
    for (let waited_ms = 0; !holds(); waited_ms += 1_000) {
      assert.ok(waited_ms < within_ms, what);
      await this.#rest(1_000);
    }
  }

  async #prepare(to: MemberId): Promise<Transfer> {
    const earlier = this.transfers.filter((each) => each.to === to);
    for (const each of earlier) each.isDropped = true;
    const at = this.transfers.length + 1;
    const transfer = {
      at,
      to,
      used_ms: this.world.now_ms(),
      isDropped: false,
      isClosed: false,
      isCutOff: false,
      outcomes: [],
    };
    this.transfers.push(transfer);
    this.#leader({ type: 'prepareSnapshot', to });
    await this.#rest(1);
    assert.ok(
      earlier.every(({ isClosed }) => isClosed),
      'a follower has one offer',
    );
    return transfer;
  }

  #drop(transfer: Transfer): void {
    transfer.isDropped = true;
    this.#leader({ type: 'dropSnapshot', to: transfer.to });
    assert.ok(transfer.isClosed, 'a dropped offer is closed');
  }

  #transferAt(at: number): Transfer {
    return this.transfers[at - 1] as Transfer;
  }

  #sourceOf(transfer: Transfer): SnapshotSource {
    let read = 0;
    return {
      mark: mark(transfer.at, 1),
      size_bytes: 2 * CHUNKS,
      next: () => Promise.resolve(read < CHUNKS ? Uint8Array.of(transfer.at, read++) : null),
      close: () => Promise.resolve(void (transfer.isClosed = true)),
    };
  }

  /** With the slower of these sinks, a transfer takes much longer than an offer may be idle. */
  #sink(): SnapshotSink {
    const add_ms = this.world.chance.pick([10, 100, 5_000]);
    const chunks: Uint8Array[] = [];
    this.sinks++;
    return {
      add: (chunk) => this.#rest(add_ms).then(() => void chunks.push(chunk)),
      finish: async () => {
        await this.#rest(2_000);
        const at = chunks[0]?.[0] ?? 0;
        assert.deepEqual(
          chunks,
          Array.from({ length: CHUNKS }, (_, n) => Uint8Array.of(at, n)),
        );
        this.sinks--;
        return { mark: mark(at, 1), cluster: clusterOf(9n), stateDirectory: 'store/1' };
      },
      abort: () => Promise.resolve(void this.sinks--),
    };
  }

  async #pull(from: MemberId, { id, index: at }: SnapshotOffer, number: number): Promise<Uint8Array | null> {
    const { chance } = this.world;
    const transfer = this.#transferAt(at);
    await this.#rest(20 * chance.fraction());
    if (chance.happens(0.03)) throw new Error('the request was lost');
    return new Promise((answer) => {
      if (transfer.isCutOff) return;
      const request = { type: 'pieceRequested', id, number } as const;
      const refuse = (chunk: unknown) => chunk !== null && this.fail(new Error('another member has got a chunk'));
      if (chance.happens(0.05)) this.#leader({ ...request, from: leaderId, answer: refuse });
      transfer.used_ms = this.world.now_ms();
      this.#leader({ ...request, from, answer });
    });
  }

  #leaderReported(report: Report): void {
    if (report.type === 'snapshot.prepared') this.#transferAt(report.snapshot.index).offer = report.snapshot;
    if (report.type !== 'snapshot.dropped') return;
    const transfer = this.transfers.findLast(({ to }) => to === report.to) as Transfer;
    assert.ok(this.world.now_ms() - transfer.used_ms >= limits.snapshot_idle_ms, 'only an idle offer is dropped');
    transfer.isDropped = true;
  }

  #followerReported(report: Report): void {
    if (report.type === 'install') this.#transferAt(report.mark.index).outcomes.push(report.type);
    if (report.type === 'snapshot.failed') this.#transferAt(report.index).outcomes.push(report.type);
  }
}

test('a transfer ends once, is finished unless it is disturbed, and leaves nothing open', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const run = new Run(seed);
    let isServed = false;
    Promise.all(followerIds.map((id) => run.serve(id))).then(() => (isServed = true), run.fail);
    const isOver = () => isServed && run.sinks === 0 && run.transfers.every(({ isClosed }) => isClosed);
    await assert.doesNotReject(comesTo(run, isOver, 2_000_000, TICK_MS), `seed ${seed}`);
    assert.ok(isOver(), `seed ${seed}: a sink or a source stays open`);
    assert.deepEqual(
      run.transfers.filter(({ outcomes, isDropped }) => outcomes.length > 1 || !isDropped),
      [],
      `seed ${seed}`,
    );
  }
});
