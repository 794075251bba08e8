/** A cluster in memory for tests of leases: requests to its leader, and the ways in which its leader changes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { raftNow } from '../../../actors/shared/views/raft.js';
import { MEMBER } from '../../../common/api/principal.js';
import type { RequestBody, ResultBody } from '../../../common/operations/registry.js';
import type { Member } from '../../../test-kit/testing/member.js';
import { type MemoryCluster, startMemoryCluster } from '../../../test-kit/testing/memory-cluster.js';
import type { Answer, Operation, PendingRequest } from '../../../transport/ports/client-api.js';
import { putRequest } from '../../store/kv-steps.js';

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

const LOG_ENTRIES_KEPT = 20;

export async function leaseCluster(t: TestContext, members: number, seed = 1): Promise<LeaseCluster> {
  const lines: string[] = [];
  const write = (what: string): void => void lines.push(what);
  const cluster = await startMemoryCluster({
    members,
    seed,
    settings: { log_entries_before_trim: 2 * LOG_ENTRIES_KEPT, log_entries_kept: LOG_ENTRIES_KEPT },
    logger: () => ({ info: write, warn: write, error: write }),
  });
  t.after(() => cluster.close());
  return new LeaseCluster(cluster, lines);
}

/** A request to submit, with `answer` as its callback. */
export function pending<Op extends Operation>(op: Op, body: RequestBody<Op>, answer: (answer: Answer) => void) {
  return {
    request: { op, body },
    principal: MEMBER,
    id: null,
    term: null,
    timeout_ms: 5_000,
    answer,
  } as PendingRequest;
}

export class LeaseCluster {
  constructor(
    readonly memory: MemoryCluster,
    readonly lines: readonly string[],
  ) {}

  get leader(): Member {
    return this.memory.member('leader');
  }

  get follower(): Member {
    return this.memory.member(this.leader.name === 'n1' ? 'n2' : 'n1');
  }

  get entries(): number {
    return this.leader.node?.stats()?.status.raft_index ?? NaN;
  }

  /** Submits the requests to the leader in one turn. */
  submit(...requests: PendingRequest[]): void {
    const { node, name } = this.leader;
    const { term } = this.memory.member(name).status();
    node?.request(requests.map((request) => ({ ...request, term }) as PendingRequest));
  }

  async ask<Op extends Operation>(op: Op, body: RequestBody<Op>): Promise<ResultBody<Op>> {
    const answers: Answer[] = [];
    this.submit(pending(op, body, (answer) => answers.push(answer)));
    await this.memory.until(() => answers.length > 0, MINUTE);
    const [answer] = answers;
    assert.ok(answer?.ok === true && 'result' in answer, `${op}: ${answer?.ok === false && answer.error.message}`);
    return answer.result.body as ResultBody<Op>;
  }

  /** -1 if the lease has ended. */
  async timeToLive(id: bigint): Promise<number> {
    return (await this.ask('lease.timetolive', { id, keys: false })).ttl_ms;
  }

  moveRequest(target = this.follower): RequestBody<'maintenance.moveleader'> {
    const id = target.node?.stats()?.member;
    assert.ok(id !== undefined);
    return { target: id };
  }

  async moveLeader(target?: Member): Promise<void> {
    await this.ask('maintenance.moveleader', this.moveRequest(target));
    await this.#recover();
  }

  /** Stops the members cleanly and at once, and starts them again. */
  async restart(members: readonly Member[] = [this.leader]): Promise<void> {
    for (const { node } of members) void node?.stop();
    assert.ok(await this.memory.until(() => members.every(({ node }) => node === null), MINUTE));
    await this.#recover();
  }

  async restartEach(): Promise<void> {
    for (const member of this.memory.members) await this.restart([member]);
  }

  async crash(members: readonly Member[] = [this.leader]): Promise<void> {
    for (const member of members) member.kill();
    await this.#recover();
  }

  /** The leader crashes, and returns only when another member leads. */
  async failOver(): Promise<void> {
    this.leader.kill();
    assert.ok(await this.memory.until(() => this.memory.leader() !== undefined, MINUTE));
    await this.#recover();
  }

  /** The next leader gets its leases from a snapshot. */
  async moveLeaderAfterSnapshot(): Promise<void> {
    const { follower } = this;
    const snapshots = (): number => this.lines.filter((line) => line === 'snapshot received').length;
    const before = snapshots();
    follower.kill();
    await this.memory.advance(5_000);
    for (let n = 0; n < 4 * LOG_ENTRIES_KEPT; n++) await this.ask('kv.put', putRequest('key', 'value'));
    await this.memory.advance(2_000);
    await this.#recover();
    assert.ok(snapshots() > before, this.lines.slice(-9).join('\n'));
    await this.moveLeader(follower);
  }

  /** Starts the members that are down, and waits until all of them have applied an entry of the leader's term. */
  async #recover(): Promise<void> {
    const { memory } = this;
    memory.heal();
    const isLevel = ({ node }: Member): boolean => {
      const status = node?.stats()?.status;
      return status?.raft_term === this.leader.status().term && status.raft_applied_index === this.entries;
    };
    const isServing = ({ node }: Member): boolean => node !== null && raftNow(node.system)?.context.isServing === true;
    const hasLeader = (): boolean => memory.leader() !== undefined && isServing(this.leader);
    assert.ok(await memory.until(() => hasLeader() && memory.members.every(isLevel), MINUTE));
    await memory.advance(0);
  }
}
