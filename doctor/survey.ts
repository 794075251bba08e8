/** Finds the members of a cluster, by service discovery and by each other's lists, and visits each of them. */
import { isMemberName } from '../common/api/members.js';
import type { Clock } from '../common/base/clock.js';
import { mergeTraffic } from '../common/traffic/top.js';
import type { ClientLink } from '../transport/ports/link.js';
import { clusterSubject, joinSubject, leaderlessSubject, memberSubject, nobodySubject } from '../transport/subjects.js';
import { formatClusterId } from '../transport/wire/codec.js';
import { DISCOVERY_SUBJECT } from '../transport/wire/member-info.js';
import { pause, within } from '../server/system/clock.js';
import { MemberVisit } from './member-visit.js';
import { type AddressOf, failedFor, Questions, RETRY_MS } from './questions.js';
import { type Credentials, ReadCheck } from './read-check.js';
import { highest } from './rules/cluster-view.js';
import type { Examination } from './rules/examination.js';

export interface SurveyOptions extends Credentials {
  readonly cluster: string;
  /** The subject prefix, if it is not the cluster's name: the `userRoot` of a NATS user. */
  readonly root?: string | undefined;
}

/** Longer than a member waits for its NATS servers. */
const LOGINS_MS = 4_000;
/** A member that takes longer is waiting for a silent server, so the next member may begin. */
const LOGINS_TURN_MS = 1_000;

export class Survey {
  isNatsSilent = true;
  private readonly questions: Questions;
  private readonly check: ReadCheck;
  private readonly root: string;
  /** The visits that have started, by member name and cluster id. */
  private readonly started = new Map<string, Promise<unknown>>();
  private readonly finished: MemberVisit[] = [];
  private readonly firstMemberFound = Promise.withResolvers<void>();
  /** The names that service discovery has listed for this cluster. */
  private readonly discovered = new Set<string>();
  private readonly otherClusters = new Set<string>();
  private hasWaitingNodes = false;
  private hasSilentSubscribers = false;
  private hasForeignSubscriber = false;

  constructor(
    private readonly link: ClientLink,
    private readonly options: SurveyOptions,
    private readonly clock: Clock,
  ) {
    this.questions = new Questions(link);
    this.check = new ReadCheck(this.questions, options, clock);
    this.root = options.root ?? options.cluster;
  }

  /** Resolves when all members have answered, or soon after `end`. */
  async run(discovery_ms: number): Promise<void> {
    const discovery = within(discovery_ms, this.discoverMembers(), this.clock);
    const natsChecked = this.checkNats();
    const search = Promise.all([discovery, natsChecked, this.findAnyMember()]);
    void this.check.start((op) => ({ subject: clusterSubject(this.root, op) }));

    await Promise.race([this.firstMemberFound.promise, search]);
    await this.finishVisits();
    // Without a member list, only service discovery can name the other members.
    if (this.memberList().length === 0) await discovery;
    await this.check.decided;
    await this.finishVisits();

    await natsChecked;
    const isAnybodyThere = this.started.size > 0 || this.hasSilentSubscribers || this.hasForeignSubscriber;
    if (!isAnybodyThere && this.questions.denied.size === 0) await this.findWaitingNodes();
  }

  end(): void {
    this.questions.end();
    this.check.stopWaitingForToken();
  }

  /** Asks each member that gave a report, in turn, to try a new login at each of its NATS servers. */
  async tryLogins(): Promise<NonNullable<Examination['logins']>> {
    const questions = new Questions(this.link);
    const trials = [];
    for (const visit of this.finished) {
      const trial = within(LOGINS_MS, visit.tryLogins(questions), this.clock);
      trials.push(trial);
      await within(LOGINS_TURN_MS, trial, this.clock);
    }
    const results = await Promise.all(trials);
    questions.end();
    return results.flatMap((each) => each ?? []);
  }

  result() {
    const { finished, questions, check } = this;
    const answers = finished.flatMap(({ answer }) => answer ?? []);
    const failures = [...new Map(finished.flatMap(({ name, error }) => (error ? [[name, error] as const] : [])))];
    const unresponsive = failures.filter(([name]) => this.discovered.has(name));
    const traffic = finished.flatMap(({ name, traffic }) => (traffic ? { member: name, traffic } : []));
    const denied = [...questions.denied].filter((subject) => !this.isOptional(subject));
    return {
      denied: denied.sort().map((subject) => `publish to ${subject}`),
      other_clusters: questions.denied.has(DISCOVERY_SUBJECT) ? null : [...this.otherClusters].sort(),
      member_list: this.memberList(),
      answers: answers.sort((a, b) => a.status.name.localeCompare(b.status.name)),
      unresponsive: unresponsive.map(([name, error]) => ({ name, reason: error.message })),
      disconnected: failures.filter(([, error]) => failedFor(error, 'noResponders')).map(([name]) => name),
      has_silent_subscribers: this.hasSilentSubscribers && !this.hasForeignSubscriber,
      has_foreign_subscriber: this.hasForeignSubscriber,
      has_waiting_nodes: this.hasWaitingNodes,
      has_read: check.result.hasRead,
      has_commits: finished.some(({ hasCommits }) => hasCommits),
      is_unfinished: this.isUnfinished(answers),
      read_ms: check.result.took_ms,
      top: traffic.length === 0 ? undefined : mergeTraffic(traffic),
      is_report_denied: finished.some(({ isReportDenied }) => isReportDenied),
      login_failure: check.loginFailure,
    } satisfies Partial<Examination>;
  }

  /** Clients work without these subjects, so NATS may deny them. */
  private isOptional(subject: string): boolean {
    const isForSearch = subject === DISCOVERY_SUBJECT || subject === leaderlessSubject(this.root);
    return isForSearch || /\.maintenance\.(report|traffic|usage)$/.test(subject);
  }

  /** The member list from the member with the highest Raft index. */
  private memberList(): Examination['member_list'] {
    const withList = this.finished.filter(({ answer, memberList }) => answer && memberList);
    return highest(withList, ({ answer }) => answer?.status.raft_index ?? 0)?.memberList ?? [];
  }

  /** Whether more time might change the verdict. */
  private isUnfinished(answers: Examination['answers']): boolean {
    const { finished, check } = this;
    const isLeaderLate = finished.some(({ answer, isLate }) => isLate && answer?.status.role === 'leader');
    if (isLeaderLate) return true;
    const errors = [...finished.map(({ error }) => error), check.result.lastError];
    const isAnybodyLate = this.hasSilentSubscribers || errors.some((error) => failedFor(error, 'timeout'));
    if (answers.length === 0) return isAnybodyLate;
    const leaders = answers.map(({ status }) => status.leader).filter((id) => id !== 0n);
    const hasLeaderServed = check.result.hasRead && answers.some(({ id }) => leaders.includes(id));
    return leaders.length > 0 && !hasLeaderServed && isAnybodyLate;
  }

  private discoverMembers(): Promise<unknown> {
    return this.questions.discover(({ cluster = '', cluster_id = '', member = '' }) => {
      // The name may appear in a command that doctor suggests, so it must be harmless in a shell.
      if (!/^[\w-]+$/.test(cluster)) return;
      if (cluster !== this.options.cluster) {
        this.otherClusters.add(cluster);
        return;
      }
      this.discovered.add(member);
      if (/^\d*$/.test(cluster_id)) this.visit(member, cluster_id);
    });
  }

  /**
   * Finds a first member where service discovery is denied, or does not pass an account's import. It retries, because
   * nobody serves these subjects during an election, and NATS may pass a request to a paused member.
   */
  private async findAnyMember(): Promise<void> {
    const subjects = [clusterSubject(this.root, 'maintenance.status'), leaderlessSubject(this.root)];
    const { denied } = this.questions;
    do {
      const asking = Promise.all(subjects.map((subject) => this.findMemberAt(subject)));
      const hasTimedOut = (await within(RETRY_MS, asking, this.clock)) === undefined;
      if (hasTimedOut) continue;
      const isOnlyDiscoveryDenied = denied.has(DISCOVERY_SUBJECT) && denied.size === 1;
      if (this.started.size > 0 || !isOnlyDiscoveryDenied) return;
      await pause(RETRY_MS, this.clock);
    } while (!this.questions.hasEnded && this.started.size === 0);
  }

  private async findMemberAt(subject: string): Promise<void> {
    const sent_ms = this.clock.now_ms();
    const { header, body, error } = await this.questions.request('maintenance.status', {}, { subject });
    if (error === undefined) this.visit(body.name, formatClusterId(header.cluster_id));
    else this.hasSilentSubscribers ||= failedFor(error, 'timeout') && this.clock.now_ms() - sent_ms >= RETRY_MS;
  }

  private visit(name: string, cluster_id: string): void {
    const key = `${name} ${cluster_id}`;
    if (this.started.has(key) || !isMemberName(name)) return;
    const addressOf: AddressOf = (op, token = '') => ({
      subject: memberSubject(this.root, name, op),
      cluster_id,
      token,
    });
    const visit = new MemberVisit(name, addressOf, this.questions, this.check, this.clock, this.visit.bind(this));
    const finishing = visit.run().then(() => this.finished.push(visit));
    this.started.set(key, finishing);
    this.firstMemberFound.resolve();
  }

  /** Also waits for the visits that start meanwhile. */
  private async finishVisits(): Promise<void> {
    for (const visit of this.started.values()) await visit;
  }

  /** Probes a subject that no member subscribes to. Resolves when NATS has responded, or when the survey ends. */
  private async checkNats(): Promise<void> {
    const outcome = await this.questions.findSubscriber(nobodySubject(this.root));
    this.isNatsSilent = outcome === 'unknown';
    this.hasForeignSubscriber = outcome === 'subscribed';
  }

  /** A node that is in no cluster answers no client, but subscribes to the join subject. */
  private async findWaitingNodes(): Promise<void> {
    const subject = joinSubject(this.options.cluster, 'join.request');
    this.hasWaitingNodes = (await this.questions.findSubscriber(subject)) === 'subscribed';
  }
}
