/** The actors that serve clients, on a real store, with drawn-raft.ts in the place of Raft and the other members. */
import { type AnyActorLogic, createActor, setup } from 'xstate';
import { applyActor } from '../../../actors/apply/apply.js';
import { beatActor } from '../../../actors/beat/beat.js';
import { coordinationActor } from '../../../actors/coordination/coordination.js';
import { leaseTickerActor } from '../../../actors/lease-ticker/lease-ticker.js';
import { membersActor } from '../../../actors/members/members.js';
import { clientHandlers } from '../../../actors/node/client-handlers.js';
import { requestsActor } from '../../../actors/requests/requests.js';
import { post, type System } from '../../../actors/shared/messages/dispatch.js';
import type { WatchHubMessage } from '../../../actors/shared/messages/watch-hub.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { stateActor } from '../../../actors/state/state.js';
import { watchHubActor } from '../../../actors/watch-hub/watch-hub.js';
import { LimitRules } from '../../../common/api/limit-rules.js';
import { LOG_FORMAT } from '../../../common/operations/commands.js';
import { index } from '../../../common/raft-types.js';
import { changeMachine } from '../../../machines/members/change.machine.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import type { KvStore } from '../../../store/ports.js';
import { createDisk } from '../../../test-kit/testing/simulated/disk.js';
import { createIncarnation, type Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import type { Answer, ClientApiHandlers, PendingRequest } from '../../../transport/ports/client-api.js';
import { startedAt, testInput, testPorts, testSelf, testSettings } from '../../actors/test-ports.js';
import { replace } from '../../model/replace.js';
import { must, SimulationFailure } from '../checks/failure.js';
import type { Cluster } from '../engine/cluster.js';
import { Storage } from '../engine/storage.js';
import { DrawnRaft, HEARTBEAT_TICKS, voters, type Weather } from './drawn-raft.js';

/** The only prefix with a limit, and how many keys it may have. */
export const LIMITED = { prefix: 'limited/', keys: 3 } as const;

type Court = Pick<Cluster, 'world' | 'truth' | 'fail'>;

/** A loop of reads that never waits would keep the run from ending. */
const READS_IN_A_STEP_MAX = 1_000;

const ignore = (): void => undefined;
const plain = { origin: 'users', id: null, term: null } as const;
const nobody = { send: ignore };
const settings = testSettings({
  tick_ms: 50,
  heartbeat_ticks: HEARTBEAT_TICKS,
  min_lease_ttl_ms: 100,
  watch_progress_ms: 700,
});

export class LoneLeader {
  readonly incarnation: Incarnation;
  readonly kv: KvStore;
  readonly system: System;
  readonly raft: DrawnRaft;
  readonly handlers: ClientApiHandlers;
  readonly unanswered = new Set<PendingRequest>();
  /** The memory and the keys that the limits took for granted at the last write, that write's own included. */
  readonly reserved = { bytes: 0, puts: 0 };
  readonly #root;
  readonly #arrived: PendingRequest[] = [];
  #turn_ms = 0;
  #reads = { steps: 0, count: 0 };

  constructor(
    private readonly court: Court,
    private readonly weather: Weather,
    trace?: (what: string) => void,
  ) {
    const { world, truth, fail } = court;
    this.incarnation = createIncarnation(world);
    const storage = new Storage(createDisk(world), new MemoryEngineFactory(), this.incarnation, () => this.#delay());
    this.kv = new MvccStore(storage.engines, this.incarnation.clock);
    const ports = this.#portsOf(truth.watch('n1', this.kv), trace);
    const input = { ...testInput(ports, settings), raft: startedAt(0), change: changeMachine };
    const actors: Record<string, AnyActorLogic> = {
      apply: applyActor,
      state: stateActor(ports.kv, ports.vitals),
      requests: requestsActor,
      watchHub: watchHubActor,
      coordination: coordinationActor,
      leaseTicker: leaseTickerActor,
      members: membersActor,
      beat: beatActor,
    };
    const invoke = Object.keys(actors).map((name) => ({ src: name, systemId: name, input }));
    const machine = setup({ actors }).createMachine({
      initial: 'opening',
      states: { opening: { on: { opened: 'open' } }, open: { invoke } },
    });
    this.#root = createActor(machine);
    this.#root.subscribe({ error: fail });
    this.system = this.#root.system;
    this.raft = new DrawnRaft(world, this.incarnation, this.system, weather, trace);
    this.handlers = clientHandlers(this.system, ports, input.services);
  }

  async start(): Promise<void> {
    const { system } = this;
    await this.kv.open('store/0');
    const get = system.get.bind(system);
    const watchHub = {
      send: (message: WatchHubMessage) => get('watchHub')?.send(this.#asAfterSnapshot(message)),
      getSnapshot: () => get('watchHub')?.getSnapshot?.(),
    };
    const others: Record<string, object> = { raft: this.raft, watchHub };
    system.get = (address) => (others[address] ?? get(address) ?? nobody) as ReturnType<System['get']>;
    this.#root.start().send({ type: 'opened' });
    const reports = voters.map(({ id }) => ({ member: id, epoch: testSelf.epoch, urls: [], format: LOG_FORMAT }));
    post(system, 'requests', { type: 'membersReported', reports });
    this.raft.lead();
  }

  /** Requests that are made together arrive in one message. */
  readonly request: ClusterPort['request'] = (request, { principal, timeout_ms, sender }) =>
    new Promise((resolve, reject) => {
      const answer = (given: Answer): void => {
        const isFirst = this.unanswered.delete(pending);
        if (!isFirst) this.court.fail(new SimulationFailure('a request is answered once', { request }));
        if (given.ok) resolve(given);
        else reject(given.error);
      };
      const pending: PendingRequest = { ...plain, request, principal, sender, timeout_ms, answer };
      this.unanswered.add(pending);
      if (request.op === 'watch.follow') return this.incarnation.clock.soon(() => this.handlers.received([pending]));
      this.#arrived.push(pending);
      if (this.#arrived.length === 1) this.incarnation.clock.soon(() => this.#receive(this.#arrived.splice(0)));
    });

  /** As the client API does, it offers to leave a single write undecoded while that waits. */
  #receive(requests: readonly PendingRequest[]): void {
    const [write] = requests as [PendingRequest];
    const isPlain = requests.length === 1 && ['kv.put', 'kv.delete'].includes(write.request.op);
    if (!isPlain) return this.handlers.received(requests);
    this.handlers.receivedUndecoded?.({
      client: plain.origin,
      sender: write.sender,
      deadline_ms: undefined,
      bytes: 100,
      run: (stage) => this.handlers.received([Object.assign(write, { stage })]),
      reject: (error) => write.answer({ ok: false, error }),
    });
  }

  get #isFaulty(): boolean {
    return this.court.world.now_ms() < this.weather.until_ms;
  }

  #delay(): number {
    return this.#isFaulty ? this.court.world.chance.pick([0, 0, 0, 1, 40, 120]) : 0;
  }

  /** A turn of a busy event loop takes time, so other things happen between the slices of a long job. */
  #nextTurn(then: () => void): void {
    const { world } = this.court;
    const delay_ms = this.#isFaulty ? world.chance.pick([0, 0, this.weather.turn_ms]) : 0;
    this.#turn_ms = Math.max(this.#turn_ms, world.now_ms() + delay_ms);
    this.incarnation.reachAfter(this.#turn_ms - world.now_ms(), then);
  }

  /** The state of a snapshot comes without the events that led to it. */
  #asAfterSnapshot(message: WatchHubMessage): WatchHubMessage {
    if (message.type !== 'applied' || !this.#isFaulty || !this.court.world.chance.happens(0.05)) return message;
    return { ...message, changes: { ...message.changes, events: [] } };
  }

  /** A read that misses the cache gives its result after later writes. */
  #late<T>(found: T | Promise<T>): T | Promise<T> {
    const { steps } = this.court.world;
    this.#reads = { steps, count: steps === this.#reads.steps ? this.#reads.count + 1 : 1 };
    must(this.#reads.count < READS_IN_A_STEP_MAX, 'nothing spins');
    const delay_ms = this.#delay();
    if (delay_ms === 0) return found;
    const later = () => new Promise<void>((resolve) => this.incarnation.reachAfter(delay_ms, resolve));
    return Promise.resolve(found).finally(later);
  }

  #portsOf(kv: KvStore, trace?: (what: string) => void): NodePorts {
    const { world, fail } = this.court;
    const log = (what: string, facts?: Record<string, unknown>): void => {
      trace?.(what);
      if (what === 'request failed') fail(facts?.['error']);
    };
    const rule = { kind: 'prefix', pattern: LIMITED.prefix, values: { keys: LIMITED.keys } } as const;
    const ports = testPorts({
      clock: { ...this.incarnation.clock, soon: (then) => this.#nextTurn(then) },
      random: world.chance.fork(),
      logger: { info: log, warn: log, error: log },
      peers: { epochOf: () => testSelf.epoch, sendMembership: ignore },
      log: { last: index(0), firstMembers: [] },
      identity: { lineage: { predecessors: [], founded_ms: 0, succeeded_ms: 0 } },
      clientApi: { lead: ignore, retire: ignore, noteLeader: ignore, missLeader: ignore, sendEchoes: ignore },
    });
    const watched = replace(kv, {
      hasAdmitted: () => true,
      range: (...given) => this.#late(kv.range(...given)),
      read: async (...given) => this.#late(kv.read(...given)),
      history: async (request) => this.#late(kv.history(request)),
      memoryAfter: (bytes) => kv.memoryAfter((this.reserved.bytes = bytes)),
      errorInCost: (operation, puts = 0) => kv.errorInCost(operation, (this.reserved.puts = puts)),
    });
    return { ...ports, kv: watched, limits: { rules: new LimitRules([rule]), error: '' } };
  }
}
