/** Finds the members of a cluster, by service discovery and by each other's lists, and asks each of them. */
import { isAboutRights, isError, isOverRate } from '../../common/api/errors.js';
import { isMemberName } from '../../common/api/members.js';
import type { Clock } from '../../common/base/clock.js';
import { rangeRequest } from '../../common/fields/kv-request-codec.js';
import type { StatusResult } from '../../common/operations/status.js';
import { mergeTraffic, type TrafficAnswer } from '../../common/traffic/top.js';
import type { Examination, MemberAnswer } from './rules/examination.js';
import type { Operation } from '../../transport/ports/client-api.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { clusterSubject, joinSubject, leaderlessSubject, memberSubject } from '../../transport/subjects.js';
import { formatClusterId } from '../../transport/wire/codec.js';
import { pause, within } from '../process/clock.js';
import { DISCOVERY_SUBJECT } from '../../transport/wire/member-info.js';
import { type Addressed, failedFor, Questions } from './questions.js';

export interface SurveyOptions {
  readonly cluster: string;
  /** What subjects begin with, if not with the cluster's name: the `userRoot` of a NATS user. */
  readonly root?: string | undefined;
  readonly token?: string | undefined;
  /** In place of a token. A login takes a quorum; without one, the members are asked as by nobody. */
  readonly login?: { readonly name: string; readonly password: string } | undefined;
}

/** Addresses an operation to one member. */
type At = (op: Operation, token?: string) => Addressed;

/** No member has this name, so a NATS server that works says at once that nobody serves it. */
const NOBODY = '.nobody';
const AGAIN_MS = 100;
/** The survey waits this long for an election, as a put would. */
const ELECTION_MS = 1_500;
/** A read that is made only for its header, and needs no permission. */
const HEADER_READ = rangeRequest.readRequest({ key: new Uint8Array(1), keys_only: true, limit: 1 });

function deferred<T>(): { readonly promise: Promise<T>; readonly resolve: (value: T) => void } {
  let resolve: (value: T) => void = () => undefined;
  const promise = new Promise<T>((given) => (resolve = given));
  return { promise, resolve };
}

export class Survey {
  isNatsSilent = false;
  private readonly questions: Questions;
  private readonly root: string;
  /** By name and cluster id. */
  private readonly visits = new Map<string, Promise<void>>();
  private readonly firstFound = deferred<void>();
  private readonly firstRead = deferred<void>();
  /** Resolves when a read is answered. */
  private readonly served = deferred<void>();
  private readonly token = deferred<string>();
  private readonly discovered = new Set<string>();
  private readonly otherClusters = new Set<string>();
  private readonly answers: MemberAnswer[] = [];
  private readonly traffic = new Map<string, TrafficAnswer>();
  private readonly failures = new Map<string, Error>();
  /** The member list of the member that is furthest ahead. */
  private list = { raft_index: -1, members: [] as Examination['listed'] };
  private loginFailure = '';
  private readFailure: Error | undefined;
  private hasRead = false;
  /** A member has applied new entries during the survey, so its leader commits. */
  private hasCommits = false;
  /** The leader gave its status, but did not answer the further questions in time. */
  private isLeaderLate = false;
  private read_ms = 0;
  private hasWaitingNodes = false;
  /** Somebody listens on the cluster's subjects, and did not answer. */
  private hasSubscribers = false;
  /** A report was refused for lack of a permission. */
  private isLimited = false;

  constructor(
    link: ClientLink,
    private readonly options: SurveyOptions,
    private readonly clock: Clock,
  ) {
    this.questions = new Questions(link);
    this.root = options.root ?? options.cluster;
    if (options.login === undefined) this.token.resolve(options.token ?? '');
  }

  /** Resolves when all have answered, or soon after `end`. */
  async run(discovery_ms: number): Promise<void> {
    const discovered = within(discovery_ms, this.discover(), this.clock);
    const searched = Promise.all([discovered, this.checkNats(), this.enter()]);
    void this.read((op) => ({ subject: clusterSubject(this.root, op) })).then(() => {
      this.firstRead.resolve();
      if (!this.hasRead) this.token.resolve('');
    });
    await Promise.race([this.firstFound.promise, searched]);
    await this.visited();
    if (this.list.members.length === 0) await discovered;
    await this.firstRead.promise;
    await this.visited();
    const isNobodyThere = this.visits.size === 0 && !this.hasSubscribers && this.questions.denied.size === 0;
    if (isNobodyThere) await this.findWaitingNodes();
  }

  end(): void {
    this.questions.end();
    this.token.resolve('');
  }

  result() {
    const { answers, questions } = this;
    const isOptional = (subject: string): boolean =>
      [DISCOVERY_SUBJECT, leaderlessSubject(this.root)].includes(subject) ||
      /\.maintenance\.(report|traffic|usage)$/.test(subject);
    const denied = [...questions.denied].filter((subject) => !isOptional(subject));
    const mute = [...this.failures].filter(([name]) => this.discovered.has(name));
    return {
      denied: denied.sort().map((subject) => `publish to ${subject}`),
      other_clusters: questions.denied.has(DISCOVERY_SUBJECT) ? null : [...this.otherClusters].sort(),
      listed: this.list.members,
      answers: answers.toSorted((a, b) => a.status.name.localeCompare(b.status.name)),
      mute: mute.map(([name, error]) => ({ name, reason: error.message })),
      gone: [...this.failures].filter(([, error]) => failedFor(error, 'noResponders')).map(([name]) => name),
      has_subscribers: this.hasSubscribers,
      has_waiting_nodes: this.hasWaitingNodes,
      has_read: this.hasRead,
      has_commits: this.hasCommits,
      is_unfinished: this.isUnfinished(),
      read_ms: this.read_ms,
      top: this.traffic.size === 0 ? undefined : mergeTraffic([...this.traffic.values()]),
      is_limited: this.isLimited,
      login_failure: this.loginFailure,
    } satisfies Partial<Examination>;
  }

  /** Whether more time might change the verdict: the leader was heard of, or somebody listens, and did not answer. */
  private isUnfinished(): boolean {
    if (this.isLeaderLate) return true;
    if (this.answers.length === 0) return this.isAnybodyLate();
    const leaders = this.answers.map(({ status }) => status.leader).filter((id) => id !== 0n);
    const isServedByLeader = this.hasRead && this.answers.some(({ id }) => leaders.includes(id));
    return leaders.length > 0 && !isServedByLeader && this.isAnybodyLate();
  }

  /** Waiting does not help a caller that may read neither on the cluster's subject nor at the leader. */
  private isReadDenied(): boolean {
    return [...this.questions.denied].filter((subject) => subject.endsWith('.kv.range')).length > 1;
  }

  private isAnybodyLate(): boolean {
    const errors = [...this.failures.values(), this.readFailure];
    return this.hasSubscribers || errors.some((error) => failedFor(error, 'timeout'));
  }

  private async checkNats(): Promise<void> {
    this.isNatsSilent = !(await this.isNatsAnswering());
  }

  private discover(): Promise<unknown> {
    return this.questions.discover(({ cluster = '', cluster_id = '', member = '' }) => {
      // A name may end up in a command that is advised.
      if (!/^[\w-]+$/.test(cluster)) return;
      if (cluster !== this.options.cluster) {
        this.otherClusters.add(cluster);
        return;
      }
      this.discovered.add(member);
      if (/^\d*$/.test(cluster_id)) this.visit(member, cluster_id);
    });
  }

  private async isNatsAnswering(): Promise<boolean> {
    const subject = memberSubject(this.root, NOBODY, 'maintenance.status');
    const { error } = await this.questions.request('maintenance.status', {}, { subject });
    this.questions.denied.delete(subject);
    return !failedFor(error, 'timeout');
  }

  /**
   * A node that is in no cluster answers no client, but it listens for other nodes. NATS says at once if nobody does,
   * and in order: before it answers the next request.
   */
  private async findWaitingNodes(): Promise<void> {
    const subject = joinSubject(this.options.cluster, 'join.request');
    let isHeard = true;
    void this.questions.knock(subject).then((error) => {
      isHeard = failedFor(error, 'timeout');
    });
    const isAnswering = await this.isNatsAnswering();
    // A denial takes a longer way through nats.js than an answer.
    await new Promise<void>((resolve) => this.clock.soon(resolve));
    this.questions.denied.delete(subject);
    this.hasWaitingNodes = isHeard && isAnswering;
  }

  /**
   * Finds a first member where service discovery is denied, or does not pass an account's import. Nobody serves these
   * subjects during an election, and NATS may pass a request to a paused member, so it asks again.
   */
  private async enter(): Promise<void> {
    const subjects = [clusterSubject(this.root, 'maintenance.status'), leaderlessSubject(this.root)];
    const { denied } = this.questions;
    do {
      const asked = Promise.all(subjects.map((subject) => this.enterAt(subject)));
      const answered = await within(AGAIN_MS, asked, this.clock);
      if (answered === undefined) continue;
      if (this.visits.size > 0 || !denied.has(DISCOVERY_SUBJECT) || denied.size > 1) return;
      await pause(AGAIN_MS, this.clock);
    } while (!this.questions.hasEnded && this.visits.size === 0);
  }

  private async enterAt(subject: string): Promise<void> {
    const sent_ms = this.clock.now_ms();
    const { header, body, error } = await this.questions.request('maintenance.status', {}, { subject });
    if (error === undefined) this.visit(body.name, formatClusterId(header.cluster_id));
    else this.hasSubscribers ||= failedFor(error, 'timeout') && this.clock.now_ms() - sent_ms >= AGAIN_MS;
  }

  /** The login goes the same way as the read, and at the same time: at a busy leader each request waits long. */
  private async read(at: At): Promise<void> {
    const sent_ms = this.clock.now_ms();
    const reading = this.questions.request('kv.range', HEADER_READ, at('kv.range'));
    const login = this.logIn(at);
    const { error } = await reading;
    if (this.hasRead) return;
    // A refusal for rights or for a limit comes from a leader that serves.
    if (error !== undefined && !isAboutRights(error) && !isOverRate(error)) {
      this.readFailure = error;
      return;
    }
    this.hasRead = true;
    this.read_ms = this.clock.now_ms() - sent_ms;
    this.served.resolve();
    this.token.resolve(await login);
    this.firstRead.resolve();
  }

  /** Also waits for the visits that begin meanwhile. */
  private async visited(): Promise<void> {
    for (const visit of this.visits.values()) await visit;
  }

  private visit(name: string, cluster_id: string): void {
    const key = `${name} ${cluster_id}`;
    if (this.visits.has(key) || !isMemberName(name)) return;
    const at: At = (op, token = '') => ({ subject: memberSubject(this.root, name, op), cluster_id, token });
    this.visits.set(key, this.requestAll(name, at));
    this.firstFound.resolve();
  }

  private async requestAll(name: string, at: At): Promise<void> {
    const asked = this.questions.request('maintenance.status', {}, at('maintenance.status'));
    // A member that is slow to give its status gets the other questions meanwhile, since each waits as long.
    const quickAnswer = await within(AGAIN_MS, asked, this.clock);
    const details = quickAnswer === undefined ? this.requestDetails(name, at) : undefined;
    const { header, body: first, error } = await asked;
    if (error !== undefined) {
      this.failures.set(name, error);
      return;
    }
    const [status, found] = await Promise.all([this.follow(at, first), details ?? this.requestDetails(name, at)]);
    // Only a leader knows who is missing.
    const isNewLeader = status.role === 'leader' && first.role !== 'leader';
    const { is_late, list, ...reported } = isNewLeader ? await this.requestDetails(name, at) : found;
    this.isLeaderLate ||= is_late && status.role === 'leader';
    this.answers.push({ id: header.member_id, cluster_id: header.cluster_id, status, ...reported });
    if (list !== undefined && status.raft_index > this.list.raft_index) {
      this.list = { raft_index: status.raft_index, members: list };
    }
  }

  private async requestDetails(name: string, at: At) {
    const token = await this.token.promise;
    const [reported, usage, is_late, list] = await Promise.all([
      this.requestReport(at('maintenance.report', token)),
      this.requestUsage(at('maintenance.usage', token)),
      this.requestTraffic(name, at('maintenance.traffic', token)),
      this.requestList(at('cluster.list', token)),
    ]);
    return { ...reported, usage, is_late, list };
  }

  /**
   * Resolves with a member's latest status. Until a read is answered, it asks again and again: an election may end, a
   * leader may turn out to be lost, or the member may apply entries of a leader that is too busy to answer.
   */
  private async follow(at: At, first: StatusResult): Promise<StatusResult> {
    const elected_ms = this.clock.now_ms() + ELECTION_MS;
    let status = first;
    let triedTerm = -1;
    while (!this.questions.hasEnded) {
      if (status.leader === 0n && this.clock.now_ms() >= elected_ms) break;
      await within(AGAIN_MS, this.served.promise, this.clock);
      if (this.hasRead || this.isReadDenied()) break;
      if (status.role === 'leader' && status.raft_term > triedTerm) {
        // The first read may have met a change of leader, a paused member, or two clusters of one name.
        triedTerm = status.raft_term;
        void this.read(at);
      }
      const { body } = await this.questions.request('maintenance.status', {}, at('maintenance.status'));
      if (body === undefined) break;
      this.hasCommits ||= body.raft_term === status.raft_term && body.raft_applied_index > first.raft_index;
      status = body;
    }
    return status;
  }

  /** Resolves with the token; empty if there is none. */
  private async logIn(at: At): Promise<string> {
    const { login } = this.options;
    if (login === undefined) return '';
    const { body, error } = await this.questions.request('auth.authenticate', login, at('auth.authenticate'));
    if (error !== undefined && isError(error, 'AuthFailed')) this.loginFailure = error.message;
    return body?.token ?? '';
  }

  private async requestReport(to: Addressed): Promise<Pick<MemberAnswer, 'report' | 'is_earlier' | 'clock_offset_ms'>> {
    const sent_ms = this.clock.wall_ms();
    const { body: report, error } = await this.questions.request('maintenance.report', {}, to);
    this.isLimited ||= isAboutRights(error) || failedFor(error, 'denied');
    if (this.options.token && isError(error, 'InvalidAuthToken')) this.loginFailure = error?.message ?? '';
    if (report === undefined) return { report: null, is_earlier: failedFor(error, 'noResponders'), clock_offset_ms: 0 };
    const nearest_ms = Math.min(Math.max(report.wall_ms, sent_ms), this.clock.wall_ms());
    return { report, is_earlier: false, clock_offset_ms: report.wall_ms - nearest_ms };
  }

  private async requestUsage(to: Addressed): Promise<MemberAnswer['usage']> {
    const { body, error } = await this.questions.request('maintenance.usage', {}, to);
    return failedFor(error, 'noResponders') ? null : body;
  }

  /** Resolves with true if no answer came in time. */
  private async requestTraffic(member: string, to: Addressed): Promise<boolean> {
    const { body: traffic, error } = await this.questions.request('maintenance.traffic', {}, to);
    // A caller that sees only its own requests would always find itself the busiest.
    if (traffic?.own_only === false) this.traffic.set(member, { member, traffic });
    return failedFor(error, 'timeout');
  }

  /** Resolves with a member's list of members, and begins a visit to each of them. */
  private async requestList(to: Addressed): Promise<Examination['listed'] | undefined> {
    const { header, body, error } = await this.questions.request('cluster.list', { linearizable: false }, to);
    if (error !== undefined) return undefined;
    for (const { name } of body.members) this.visit(name, formatClusterId(header.cluster_id));
    return body.members.map(({ id, name, announced_name, state }) => ({ id, name: name || announced_name, state }));
  }
}
