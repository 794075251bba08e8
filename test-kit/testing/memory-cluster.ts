/** Members, their network and their time in one process: the core of `testCluster` and of `quorate test-server`. */
import type { Logger, NodePorts, NodeSettings } from '../../actors/shared/ports.js';
import { limits } from '../../common/limits.js';
import { MemoryLink } from '../../transport/memory/link.js';
import { type MemoryMessage, MemoryNetwork } from '../../transport/memory/network.js';
import { badArgument, testError } from './arguments.js';
import { Host } from './host.js';
import { defaultSettings, Member, type MorePorts } from './member.js';
import { Scheduler } from './scheduler.js';

/** A long `advance` has about this many ticks, since idle ticks are most of its cost. */
const TICKS_PER_ADVANCE = 1_000;
/** Ticks are as usual for this long at both ends of an `advance`, and after a fault. */
const EXACT_MS = 10_000;
/** Clients leave a member whose watch stream misses three heartbeats. */
const WATCHED_TICK_MS_MAX = 2 * limits.watch_heartbeat_ms;
/** Members tell each other their time within this span, and a waiting client looks at its clock within the next. */
const AGREE_MS = limits.client_urls_interval_ms + 500;
const NOTICE_MS = 1_500;
export const MEMBERS_MAX = 9;
export const RESERVED_NAMES = ['server', 'leader', 'follower'];
const START_MS_MAX = 3_600_000;

const ignore = (): void => undefined;
const silent: Logger = { info: ignore, warn: ignore, error: ignore };
const rejectUnhandled = (error: unknown): void =>
  void Promise.resolve().then(() => {
    throw error;
  });

export interface MemoryClusterOptions {
  readonly members: number;
  readonly seed: number;
  readonly limits?: NodePorts['limits'];
  readonly morePorts?: MorePorts | undefined;
  readonly settings?: Partial<NodeSettings> | undefined;
  readonly logger?: ((member: string) => Logger) | undefined;
  /** A member crashed or a callback threw, outside `advance` and `until`. Default: an unhandled rejection. */
  readonly onFailure?: ((error: unknown) => void) | undefined;
}

/** Resolves when every member knows the leader. */
export async function startMemoryCluster(options: MemoryClusterOptions): Promise<MemoryCluster> {
  const cluster = new MemoryCluster(options);
  await cluster.elect();
  return cluster;
}

export class MemoryCluster {
  readonly scheduler: Scheduler;
  readonly members: readonly Member[];
  readonly #hosts = new Map<string, Host>();
  #isClosed = false;
  readonly #network: MemoryNetwork;
  #ready_ms = 0;
  #advancing = { from_ms: 0, to_ms: 0 };

  constructor(options: MemoryClusterOptions) {
    const scheduler = new Scheduler(options.seed, options.onFailure ?? rejectUnhandled);
    const network = new MemoryNetwork({
      clock: new Host('server', scheduler).newClock(),
      policy: { schedule: (message, deliver) => this.#transmit(message, deliver) },
      request_bytes_max: options.settings?.request_bytes_max ?? limits.request_bytes_max,
      // Members must not take a long tick for a silent link.
      silence_ms: Infinity,
    });
    this.scheduler = scheduler;
    this.#network = network;
    const names = Array.from({ length: options.members }, (_, at) => `n${at + 1}`);
    this.members = names.map((name) => {
      const settings = { ...defaultSettings(name, names), ...options.settings };
      const ticks = { usual_ms: settings.tick_ms, next_ms: () => Math.max(settings.tick_ms, this.#long_tick_ms()) };
      // A member's clock knows a tick by its length.
      return new Member({
        scheduler,
        network,
        settings,
        ticks,
        limits: options.limits,
        morePorts: options.morePorts,
        logger: options.logger?.(name) ?? silent,
      });
    });
    for (const member of this.members) this.#hosts.set(member.name, member);
  }

  /** Since the first election. */
  get now_ms(): number {
    return this.scheduler.world.now_ms() - this.#ready_ms;
  }

  get hasQuorum(): boolean {
    const reachable = this.members.filter(({ isReachable }) => isReachable);
    return reachable.some((member) => {
      const voters = member.voters();
      return 2 * reachable.filter(({ name }) => voters.includes(name)).length > voters.length;
    });
  }

  async elect(): Promise<void> {
    let serving = 0;
    for (const { node } of this.members) {
      void node?.serving.then(() => {
        serving++;
      });
    }
    const allServe = await this.until(() => serving === this.members.length, START_MS_MAX);
    if (!allServe) {
      throw testError('Internal', `no leader was elected (seed ${this.scheduler.world.seed})`);
    }
    await this.advance(0);
    this.#ready_ms = this.scheduler.world.now_ms();
  }

  /** A new host with a client's link. Calls on it do not move the time. */
  connect(name: string) {
    if (this.#hosts.has(name) || RESERVED_NAMES.includes(name))
      throw badArgument('name', name, 'a name that is not in use');
    const host = new Host(name, this.scheduler);
    host.skipped_ms = this.members[0]?.skipped_ms ?? 0;
    this.#hosts.set(name, host);
    const clock = host.newClock();
    return {
      host,
      clock,
      link: new MemoryLink(this.#network, clock, name),
      random: this.scheduler.world.chance.fork(),
    };
  }

  /** Frees the name of a client that was not let in. */
  disconnect(host: Host): void {
    host.kill();
    this.#hosts.delete(host.name);
  }

  /** A member that is cut off or paused leads nobody, whatever it believes. Nor does one of an earlier term. */
  leader(): Member | undefined {
    const reachable = this.members.filter((member) => member.isReachable).map((member) => member.status());
    const newest = Math.max(...reachable.map(({ term }) => term));
    const leader = reachable.find(({ role, term }) => role === 'leader' && term === newest);
    return this.members.find(({ name }) => name === leader?.name);
  }

  /** By its name, or `leader`, or `follower` for the first other member without a fault. */
  member(target: unknown): Member {
    const { members } = this;
    const named = members.find(({ name }) => name === target);
    if (named !== undefined) return named;
    if (target !== 'leader' && target !== 'follower') {
      throw badArgument('the member', target, `${members.map(({ name }) => name).join(', ')}, leader or follower`);
    }
    const leader = this.leader();
    const found = target === 'leader' ? leader : members.find((each) => each !== leader && each.faults().length === 0);
    if (found !== undefined) return found;
    const [missing, advice] =
      target === 'leader' ? ['leader', 'let time pass for an election'] : ['healthy follower', 'heal one'];
    throw testError(
      'FailedPrecondition',
      `there is no ${missing} now; name a member, or ${advice}. ${this.describe()}`,
    );
  }

  /** A member as above, or a client by its name. */
  host(target: string): Host {
    const host = target === 'leader' || target === 'follower' ? this.member(target) : this.#hosts.get(target);
    if (host !== undefined) return host;
    throw badArgument('the target', target, `${[...this.#hosts.keys()].join(', ')}, leader or follower`);
  }

  describe(): string {
    const roles = new Map(this.members.map((member) => [member.name, member.status().role]));
    const hosts = [...this.#hosts.values()].flatMap((host) => {
      const facts = [roles.get(host.name) ?? [], host.faults()].flat().filter((fact) => fact !== 'down');
      return facts.length === 0 ? [] : [`${host.name}: ${facts.join(', ')}`];
    });
    return `At ${Math.round(this.now_ms)} ms with seed ${this.scheduler.world.seed}: ${hosts.join('; ')}.`;
  }

  async advance(span_ms: number): Promise<void> {
    const from_ms = this.scheduler.world.now_ms();
    const span = { from_ms, to_ms: from_ms + span_ms };
    if (span.to_ms > this.#advancing.to_ms) this.#advancing = span;
    try {
      await this.scheduler.runFor(span_ms);
    } finally {
      span.to_ms = 0;
    }
  }

  /** Sets the members' wall clocks first, so that they agree when the clients notice the jump and ask for the time. */
  async skip(span_ms: number): Promise<void> {
    const skipped_ms = (this.members[0]?.skipped_ms ?? 0) + span_ms - AGREE_MS - NOTICE_MS;
    if (span_ms <= 2 * (AGREE_MS + NOTICE_MS)) return this.advance(span_ms);
    for (const member of this.members) member.skipped_ms = skipped_ms;
    await this.advance(AGREE_MS);
    for (const host of this.#hosts.values()) host.skipped_ms = skipped_ms;
    await this.advance(NOTICE_MS);
  }

  /** False if the condition did not hold in time. */
  until(condition: () => boolean, within_ms: number): Promise<boolean> {
    return this.scheduler.runFor(within_ms, condition);
  }

  heal(): void {
    for (const host of this.#hosts.values()) host.heal();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Stops the members. Clients are closed by their owners. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const member of this.members) member.kill();
    await this.scheduler.running;
  }

  #transmit({ from, to }: MemoryMessage, deliver: () => void): void {
    const sender = this.#hosts.get(from);
    const receiver = this.#hosts.get(to);
    if (receiver === undefined || receiver.isCutOff || sender?.isCutOff === true) return;
    const latency_ms = (sender?.latency_ms ?? 0) + receiver.latency_ms;
    const send = (): void => void receiver.incarnation.reachAfter(latency_ms, deliver);
    if (sender === undefined) send();
    else sender.incarnation.reach(send);
  }

  /** How long a tick may be now; 0 or less outside the middle of an `advance`. */
  #long_tick_ms(): number {
    const { from_ms, to_ms } = this.#advancing;
    const now_ms = this.scheduler.world.now_ms();
    if (now_ms >= to_ms || this.scheduler.goals.size > 1) return 0;
    if (now_ms < Math.max(from_ms, ...this.members.map(({ changed_ms }) => changed_ms)) + EXACT_MS) return 0;
    const tick_ms = Math.floor(Math.min((to_ms - from_ms) / TICKS_PER_ADVANCE, to_ms - EXACT_MS - now_ms));
    return this.members.some(({ isWatched }) => isWatched) ? Math.min(tick_ms, WATCHED_TICK_MS_MAX) : tick_ms;
  }
}
