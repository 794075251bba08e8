/** Each kind of change is played once for each of its steps, and a machine loses power at that step. */
import '../engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QuorateError } from '../../../common/api/errors.js';
import type { ClusterMember } from '../engine/cluster.js';
import { leftToDo } from './convergence.js';
import { announced, committed, currentMachines, raftOf, volunteer } from './machines.js';
import { type Scene, scripted } from './scene.js';

interface Change {
  /** The machine that joins or leaves. */
  readonly subject: ClusterMember;
  readonly command?: Promise<unknown>;
  /** The voters afterwards. */
  readonly voters: readonly ClusterMember[];
  /** How many configurations it takes. */
  readonly entries: number;
}

/** Two voters have no quorum while one is down. The client then gives up, and the appended removal still commits. */
function allowNoLeader(error: unknown): void {
  assert.ok(error instanceof QuorateError && error.maybe_applied);
  assert.equal(error.message, 'etcdserver: no leader');
}

const removal = ({ client, cluster }: Scene, subject: ClusterMember): Change => ({
  subject,
  command: client.cluster.memberRemove(subject.name).catch(allowNoLeader),
  voters: cluster.members.filter((member) => member !== subject),
  entries: 1,
});

const changes = {
  async 'a join by snapshot'(s: Scene): Promise<Change> {
    while (s.first.leader.witness.log.start.index === 0) {
      for (let i = 0; i < 15; i++) s.put('a');
      await s.pass(50);
    }
    return { subject: s.start('n4', volunteer), voters: s.cluster.members, entries: 2 };
  },
  'a removal': (s: Scene) => removal(s, s.first.one),
  "the leader's removal": (s: Scene) => removal(s, s.first.leader),
  'a replacement'(s: Scene): Change {
    const { leader, one, two } = s.first;
    const subject = s.start(one.name, announced);
    return { subject, command: s.client.cluster.memberReplace(one.name), voters: [leader, two, subject], entries: 4 };
  },
};

/** A step is a change in any of these at the leader or the subject. */
function progressOf(machine: ClusterMember): string {
  const { witness, role, ending } = machine;
  const raft = raftOf(machine);
  const appended = raft?.configurations.at(-1)?.index ?? 0;
  const entry = raft && [appended, raft.persistedIndex >= appended, raft.hardState.commitIndex >= appended];
  const install = raft?.incomingSnapshot && witness.log.start.index;
  return JSON.stringify([String(witness.id), role, entry, install, raft?.leaderTransferee?.timeoutNowSent, ending?.ok]);
}

/** The victim restarts once there is a leader, or after this time: of two voters, the other cannot be elected alone. */
const DOWN_MS = 1_000;

/** Returns false if the change has fewer steps. */
async function killAt(s: Scene, change: Change, victim: 'leader' | 'subject', step: number): Promise<boolean> {
  const { cluster } = s;
  const isOver = (): boolean => cluster.configurations.length > change.entries && leftToDo(cluster).length === 0;
  const leader = (): ClusterMember => cluster.members.find(({ role }) => role === 'leader') ?? s.first.leader;
  const progress = (): string => progressOf(leader()) + progressOf(change.subject);
  for (let taken = 0; taken < step; taken++) {
    if (isOver()) return false;
    const before = progress();
    await s.until('the change takes a step', () => progress() !== before || isOver());
  }
  const machine = victim === 'leader' ? leader() : change.subject;
  cluster.stop(machine, true);
  const back_ms = cluster.world.now_ms() + DOWN_MS;
  const hasLeader = (): boolean => cluster.members.some(({ role }) => role === 'leader');
  await s.until('time passes', () => hasLeader() || cluster.world.now_ms() >= back_ms);
  cluster.start(machine);
  if (change.command !== undefined) await s.done(change.command);
  // Two voters may split their votes for longer than the client waits for a leader.
  await s.until('the change finishes, and a member leads', () => isOver() && hasLeader());
  await s.done(s.client.kv.put('after', 'v'));
  await s.level(change.voters);
  const hosts = (machines: readonly ClusterMember[]) => machines.map(({ host }) => host).sort();
  assert.deepEqual(hosts(currentMachines(cluster)), hosts(change.voters));
  assert.deepEqual(committed(cluster).learners, []);
  assert.equal(cluster.configurations.length, 1 + change.entries, 'no step is made twice');
  return true;
}

for (const [name, begin] of Object.entries(changes)) {
  for (const victim of ['leader', 'subject'] as const) {
    test(`${name} finishes when its ${victim} is killed at any step`, async (t) => {
      let step = 0;
      for (let more = true; more; step++) {
        const play = scripted(async (s) => void (more = await killAt(s, await begin(s), victim, step)));
        assert.equal((await play(1))?.message, undefined, `step ${step}`);
      }
      assert.ok(step > 4, `${step} steps`);
      t.diagnostic(`${step - 1} kills`);
    });
  }
}
