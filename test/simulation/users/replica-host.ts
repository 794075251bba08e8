/** A replica on a machine of its own, which crashes, pauses and is cut off. Its users call its router. */
import { fromText } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import { Replica } from '../../../replica/core/replica.js';
import type { WatchSource } from '../../../replica/nats-watches.js';
import { Router } from '../../../replica/router/router.js';
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { ReplicaStore } from '../../../store/replica/replica-store.js';
import { createDisk, type SimulatedDisk } from '../../../test-kit/testing/simulated/disk.js';
import { createIncarnation, type Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { replace } from '../../model/replace.js';
import { must } from '../checks/failure.js';
import { ReplicaPromises } from '../checks/replica-promises.js';
import { clients } from '../engine/client-api.js';
import { Storage } from '../engine/storage.js';
import { PREFIXES } from './draws.js';
import type { UserSettings } from './focus.js';
import { type Programs, startPrograms } from './programs.js';
import { type Crowd, Site } from './site.js';
import { watchAtReplica } from './streams.js';

const HOST = `${clients} at the edge`;
const EPOCH_MS = 1_700_000_000_000;
const lock = { acquire: () => Promise.resolve(), release: () => Promise.resolve() };

interface Running {
  readonly incarnation: Incarnation;
  readonly link: MemoryLink;
  readonly storage: Storage;
  /** Null until it has started. */
  serving: { readonly site: Site; readonly replica: Replica; close(): Promise<void> } | null;
}

export class ReplicaHost {
  readonly #chance: Chance;
  readonly #disk: SimulatedDisk;
  readonly #engines = new MemoryEngineFactory();
  readonly #promises: ReplicaPromises;
  #running: Running | null = null;
  #wasFull = false;

  constructor(
    private readonly crowd: Crowd,
    private readonly programs: Programs,
    private readonly options: UserSettings,
  ) {
    this.#promises = new ReplicaPromises(crowd.cluster);
    this.#chance = crowd.cluster.world.chance.fork();
    this.#disk = createDisk(crowd.cluster.world);
    this.#start();
    this.#disturb();
  }

  /** Its users have finished, and its copy has caught up. */
  get isDone(): boolean {
    const serving = this.#running?.serving;
    if (!serving?.site.isDone) return false;
    const { state, revision } = serving.replica.status();
    return state === 'following' && revision === this.crowd.cluster.truth.state.revision;
  }

  async close(): Promise<void> {
    const { serving, storage } = this.#running as Running;
    must(serving?.replica.status().watchers === 0, 'nothing stays open', { at: HOST, ...serving?.replica.status() });
    await serving.close();
    must(storage.open.length === 0, 'nothing stays open', { at: HOST, open: storage.open });
  }

  #disturb(): void {
    const { replica_fault_ms = 1_750 } = this.options.focus;
    this.#strikeAfter(replica_fault_ms * (0.3 + 1.4 * this.#chance.fraction()), () => this.#disturb());
  }

  #strikeAfter(delay_ms: number, then?: () => void): void {
    const { world } = this.crowd.cluster;
    world.after(delay_ms, () => {
      if (world.now_ms() >= this.options.faulty_ms) return;
      const fault = this.#strike();
      this.options.trace?.(`replica: ${fault}`);
      then?.();
    });
  }

  /** Each fault ends by itself. */
  #strike(): string {
    const { world, network, members } = this.crowd.cluster;
    const chance = this.#chance;
    const incarnation = this.#running?.incarnation;
    const fault = chance.pick(['crash', 'crash', 'pause', 'cut', 'slow disk', 'full disk'] as const);
    const while_ms = chance.pick([300, 300, 3_500]);
    if (fault === 'crash') this.#crash(chance.happens(0.5));
    if (fault === 'pause') {
      incarnation?.pause();
      world.after(while_ms, () => incarnation?.resume());
    }
    if (fault === 'cut') for (const { host } of members) network.cutFor(host, HOST, while_ms);
    if (fault === 'slow disk') {
      const { pace } = this.#disk;
      // With the longer time, the copy falls so far behind that responses no longer wait for it.
      const slower_ms = chance.pick([40, 4_500]);
      pace.sync_ms += slower_ms;
      world.after(while_ms, () => (pace.sync_ms -= slower_ms));
    }
    if (fault === 'full disk' && this.#running?.serving) {
      this.#wasFull = true;
      this.#disk.full = true;
      world.after(while_ms, () => (this.#disk.full = false));
    }
    return fault;
  }

  /** A slow copy falls behind the responses that the replica passes on meanwhile. */
  #disturbCopy(): void {
    const { pace } = this.#disk;
    const slower_ms = this.#chance.pick([0, 40, 80]);
    const slow = (by_ms: number): void => {
      pace.write_ms += by_ms;
      pace.sync_ms += by_ms;
    };
    slow(slower_ms);
    this.crowd.cluster.world.after(1_200, () => slow(-slower_ms));
    if (this.#chance.happens(0.4)) this.#strikeAfter(this.#chance.pick([5, 400]) * this.#chance.fraction());
  }

  #crash(powerLoss: boolean): void {
    if (this.#running === null) return;
    this.#running.incarnation.end();
    void this.#running.link.close();
    this.#running = null;
    this.#disk.full = false;
    if (powerLoss) this.#disk.losePower();
    else this.#disk.kill();
    this.#engines.crash((unsynced) => (powerLoss ? this.#chance.below(0, unsynced + 1) : unsynced));
    this.crowd.cluster.world.after(this.#chance.pick([1, 300, 1_500]), () => this.#start());
  }

  #start(): void {
    const { world, switchboard, fail } = this.crowd.cluster;
    const incarnation = createIncarnation(world);
    // The link of an ended process still takes messages, to tell their senders that nobody listens.
    const reach = (deliver: () => void) => (incarnation.state === 'over' ? deliver() : incarnation.reach(deliver));
    const network = replace(switchboard, {
      schedule: (message, deliver) => switchboard.schedule(message, () => reach(deliver)),
    });
    const link = new MemoryLink(network, incarnation.clock, HOST);
    const storage = new Storage(this.#disk, this.#engines, incarnation, this.crowd.cluster.readDelay);
    this.#running = { incarnation, link, storage, serving: null };
    this.#serve(this.#running).catch((error: unknown) => {
      if (incarnation.state !== 'over') fail(error);
    });
  }

  async #serve(running: Running): Promise<void> {
    const { incarnation, link, storage } = running;
    const { world, truth, fail } = this.crowd.cluster;
    // The copy's age lasts across restarts, so the wall clock must too.
    const clock = replace(incarnation.clock, { wall_ms: () => EPOCH_MS + Math.floor(world.now_ms()) });
    const log = (what: string, facts?: Record<string, unknown>): void => {
      if (incarnation.state === 'over') return;
      this.options.trace?.(`replica: ${what} ${JSON.stringify(facts ?? {})}`);
      const hasFailed = what.includes('its store has failed') && !this.#wasFull;
      if (hasFailed || facts?.['code'] === 'replica-halted') fail(new Error(what));
      if (what === 'the replica is copying') this.#disturbCopy();
    };
    // A restart may add or drop a prefix.
    const prefixes = (this.#chance.happens(0.6) ? [PREFIXES[0], PREFIXES[2]] : [PREFIXES[0]]).map(fromText);
    const parts = { clock, cluster_name: 'simulated', prefixes };
    const store = await ReplicaStore.open({ ...parts, disk: storage.disk, engines: storage.engines, lock });
    this.#promises.watchCopies(store);
    const client = await openClusterClient(link, 'simulated', null, clock);
    const logger = { info: log, warn: log, error: log };
    const settings = { name: 'edge', afresh: '', stale_reads_ms: 0, watch_progress_ms: 700 };
    const replica = await Replica.start({ ...parts, ...settings, store, link, logger, queue: client.queue });
    this.options.twist?.(HOST).replica?.(replica, store);
    const router = new Router(replica, client);
    let changesOfState = 0;
    replica.subscribe(() => changesOfState++);
    const connection = () => (replica.isConnected ? changesOfState : null);
    const request: ClusterPort['request'] = async (asked, how) => {
      const answered = await router.request(asked, how);
      site.judge(() => this.#promises.answered(replica, asked, answered));
      return answered;
    };
    const port = { watch: router.watch, request };
    const compacted = () => Math.max(truth.model.now.compact_revision, store.eventsFrom);
    const site: Site = new Site(this.crowd, {
      name: 'the replica',
      port,
      incarnation,
      compacted,
      connection,
      hasStaleReads: false,
    });
    startPrograms(site, this.programs);
    site.repeat(() => watchAtReplica(site, watchSourceOf(replica, router, clock)));
    const close = async (): Promise<void> => {
      await replica.close();
      await client.close();
      await store.close();
    };
    running.serving = { site, replica, close };
  }
}

const watchSourceOf = (replica: Replica, router: Router, clock: Clock): WatchSource => ({
  router,
  clock,
  streams: new Set(),
  header: () => replica.header(),
  isConnected: () => replica.isConnected,
  positions: () => replica.positions,
});
