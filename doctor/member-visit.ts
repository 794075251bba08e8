/** Asks one member for its status, its report, its limits, its traffic and its member list. */
import { isAboutRights } from '../common/api/errors.js';
import type { Clock } from '../common/base/clock.js';
import type { ResultBody } from '../common/operations/registry.js';
import type { StatusResult } from '../common/operations/status.js';
import { formatClusterId } from '../transport/wire/codec.js';
import { within } from '../server/system/clock.js';
import { type AddressOf, failedFor, type Questions, RETRY_MS } from './questions.js';
import type { ReadCheck } from './read-check.js';
import type { Examination, MemberAnswer } from './rules/examination.js';

/** A visit waits this long for an election, as a put would. */
const ELECTION_MS = 1_500;

export class MemberVisit {
  /** When the visit is over, either `answer` or `error` is set. */
  answer: MemberAnswer | undefined;
  error: Error | undefined;
  memberList: Examination['member_list'] | undefined;
  traffic: ResultBody<'maintenance.traffic'> | undefined;
  /** The member has applied new entries during the visit, so its leader commits. */
  hasCommits = false;
  /** The member did not answer the requests after its status in time. */
  isLate = false;
  isReportDenied = false;

  constructor(
    readonly name: string,
    private readonly addressOf: AddressOf,
    private readonly questions: Questions,
    private readonly check: ReadCheck,
    private readonly clock: Clock,
    private readonly onListed: (name: string, cluster_id: string) => void,
  ) {}

  async run(): Promise<void> {
    const asking = this.requestStatus();
    // A slow member gets the other requests before it has given its status, because each of them waits as long.
    const isSlow = (await within(RETRY_MS, asking, this.clock)) === undefined;
    const earlyDetails = isSlow ? this.requestDetails() : undefined;
    const { header, body: first, error } = await asking;
    this.error = error;
    if (error !== undefined) return;

    const [status, details] = await Promise.all([this.pollStatus(first), earlyDetails ?? this.requestDetails()]);
    // Only a leader's report says who is missing.
    const hasBecomeLeader = status.role === 'leader' && first.role !== 'leader';
    const latest = hasBecomeLeader ? await this.requestDetails() : details;
    this.answer = { id: header.member_id, cluster_id: header.cluster_id, status, ...latest };
  }

  /** After the visit. */
  async tryLogins(questions: Questions): Promise<NonNullable<Examination['logins']>> {
    if (!this.answer?.report) return [];
    const address = this.addressOf('maintenance.report', await this.check.token);
    const { body } = await questions.request('maintenance.report', { try_logins: true }, address);
    return body?.logins.map((trial) => ({ ...trial, member: this.name })) ?? [];
  }

  private requestStatus() {
    return this.questions.request('maintenance.status', {}, this.addressOf('maintenance.status'));
  }

  /**
   * Polls until a read is answered, and resolves with the latest status. Meanwhile an election may end, a leader may
   * turn out to be lost, or the member may apply entries of a leader that is too busy to answer.
   */
  private async pollStatus(first: StatusResult): Promise<StatusResult> {
    const { check, clock } = this;
    const election_deadline_ms = clock.now_ms() + ELECTION_MS;
    let status = first;
    let readInTerm = -1;
    while (!this.questions.hasEnded) {
      if (status.leader === 0n && clock.now_ms() >= election_deadline_ms) break;
      await within(RETRY_MS, check.succeeded, clock);
      if (check.result.hasRead || check.isDenied) break;
      if (status.role === 'leader' && status.raft_term > readInTerm) {
        // The first read may have met a change of leader, a paused member, or two clusters of one name.
        readInTerm = status.raft_term;
        void check.read(this.addressOf);
      }
      const { body } = await this.requestStatus();
      if (body === undefined) break;
      this.hasCommits ||= body.raft_term === status.raft_term && body.raft_applied_index > first.raft_index;
      status = body;
    }
    return status;
  }

  private async requestDetails() {
    const token = await this.check.token;
    const [report, usage] = await Promise.all([
      this.requestReport(token),
      this.requestUsage(token),
      this.requestTraffic(token),
      this.requestMemberList(token),
    ]);
    return { ...report, usage };
  }

  private async requestReport(token: string) {
    const sent_ms = this.clock.wall_ms();
    const address = this.addressOf('maintenance.report', token);
    const { body: report = null, error } = await this.questions.request(
      'maintenance.report',
      { try_logins: false },
      address,
    );
    this.isReportDenied ||= isAboutRights(error) || failedFor(error, 'denied');
    this.check.noteError(error);
    if (report === null) return { report, clock_offset_ms: 0 };
    // A clock that is right shows a time between the request and the answer.
    const nearest_ms = Math.min(Math.max(report.wall_ms, sent_ms), this.clock.wall_ms());
    return { report, clock_offset_ms: report.wall_ms - nearest_ms };
  }

  private async requestUsage(token: string): Promise<MemberAnswer['usage']> {
    const address = this.addressOf('maintenance.usage', token);
    return (await this.questions.request('maintenance.usage', {}, address)).body;
  }

  private async requestTraffic(token: string): Promise<void> {
    const address = this.addressOf('maintenance.traffic', token);
    const { body, error } = await this.questions.request('maintenance.traffic', {}, address);
    // A caller that sees only its own requests would always find itself the busiest.
    if (body?.own_only === false) this.traffic = body;
    this.isLate = failedFor(error, 'timeout');
  }

  private async requestMemberList(token: string): Promise<void> {
    const address = this.addressOf('cluster.list', token);
    const { header, body, error } = await this.questions.request('cluster.list', { linearizable: false }, address);
    if (error !== undefined) return;
    this.memberList = body.members.map(({ id, name, announced_name, state }) => ({
      id,
      name: name || announced_name,
      state,
    }));
    for (const { name } of body.members) this.onListed(name, formatClusterId(header.cluster_id));
  }
}
