/**
 * The configurations that `npm run model-check` explores. configuration.ts explains their fields.
 *
 * Each event multiplies the states, so a configuration allows only a few, and a prepared start leads to its case. A
 * follower votes only once it has lost its leader, so a change of leader takes a `timeout` beside the `nominate`.
 */
import { type Configuration, firstLeader } from './configuration.js';
import { zeroedLogs } from './zeroed-logs.js';

const elections: readonly Configuration[] = [
  {
    name: 'elections',
    nodes: '3',
    start: `
      # The members are alike, so it does not matter which one campaigns first.
      nominate 1
      write 1`,
    events: { 'nominate 1|2|3': 2, 'timeout 1|2|3': 1 },
    bounds: { term: 3 },
  },
  {
    // Two candidates can each get half of the votes.
    name: 'elections-of-four',
    nodes: '4',
    start: '',
    events: { 'nominate 1': 1, 'nominate 2': 1 },
    bounds: { term: 2 },
  },
  {
    name: 'elections-of-five',
    nodes: '5',
    start: '',
    events: { 'nominate 1': 1, 'nominate 2': 1 },
    bounds: { term: 2 },
  },
  {
    // The longest log is not the most up-to-date one.
    name: 'uneven-logs',
    nodes: '3 log1=1,2,2 log2=1,2 log3=1,3b term1=3 term2=3',
    start: '',
    events: { 'nominate 1|2|3': 2, 'timeout 1|2|3': 1 },
  },
  {
    name: 'pre-votes',
    nodes: '3',
    start: '',
    events: { 'timeout 1': 1, 'timeout 2': 1 },
    preVotes: true,
    bounds: { term: 2, campaigns: 2 },
  },
  {
    // A voter may crash between two requests of the same term.
    name: 'vote-and-crash',
    nodes: '3',
    start: '',
    events: { 'nominate 1': 1, 'nominate 2': 1, 'reboot 3': 1 },
    slowDisks: [3],
    bounds: { term: 3 },
  },
  {
    // A candidate may crash, and be asked for the vote that it gave itself.
    name: 'candidate-and-crash',
    nodes: '3',
    start: '',
    events: { 'nominate 1': 2, 'nominate 2': 1, 'reboot 1': 1 },
    slowDisks: [1],
    bounds: { term: 2 },
  },
  {
    name: 'early-election',
    nodes: '3',
    start: `${firstLeader}
      # A write is on its way when NATS reports, rightly or not, that the leader is gone.
      propose 1 a
      write 1`,
    events: { 'gone 2 leader=1': 1, 'gone 3 leader=1': 1 },
    preVotes: true,
    bounds: { term: 3, campaigns: 2 },
  },
  {
    name: 'start-together',
    nodes: '3 log2=1,1',
    start: `
      # Each member starts, and looks for a leader.
      seek 1 2 3`,
    events: {},
    preVotes: true,
    bounds: { term: 3, campaigns: 2 },
  },
  {
    name: 'transfer',
    nodes: '3',
    start: firstLeader,
    events: { 'transfer 1 2': 1, 'propose 1 a': 1, 'read 1 1': 1, 'tick 1': 1 },
  },
  {
    name: 'late-transfer',
    nodes: '3',
    start: `${firstLeader}
      # The leader's request that member 2 campaign is delayed, and the leader gives the transfer up.
      transfer 1 2
      idle 1 3 times=2`,
    events: { 'propose 1 a': 1, 'read 1 1': 1 },
  },
];

const replication: readonly Configuration[] = [
  {
    name: 'replication',
    nodes: '3',
    start: firstLeader,
    events: { 'propose 1 a': 1, 'propose 1 b': 1 },
  },
  {
    // Both the old and the new leader accept a write.
    name: 'failover',
    nodes: '3',
    start: firstLeader,
    events: { 'propose 1 a': 1, 'propose 2 b': 1, 'nominate 2': 1, 'timeout 3': 1 },
  },
  {
    name: 'large-entries',
    nodes: '3',
    start: `${firstLeader}
      # Each of these entries fills an append.
      propose 1 a b bytes=1048576
      write 1`,
    events: { 'nominate 2': 1, 'timeout 3': 1 },
  },
  {
    // Heartbeats carry the commit index, and make the leader resend entries.
    name: 'heartbeats',
    nodes: '3',
    start: firstLeader,
    events: { 'propose 1 a': 1, 'tick 1': 3, 'reboot 2': 1 },
  },
  {
    // A commit needs both slow disks, since member 3 is cut off.
    name: 'write-and-crash',
    nodes: '3',
    start: `${firstLeader}
      isolate 3`,
    events: { 'propose 1 a': 1, 'propose 1 b': 1, 'tick 1': 1, 'reboot 1|2': 1 },
    slowDisks: [1, 2],
  },
  {
    name: 'leader-crashes',
    nodes: '3',
    start: `${firstLeader}
      # The leader sends an entry that it has not synced yet.
      propose 1 a`,
    events: { 'reboot 1': 1, 'nominate 1|2': 1, 'timeout 3': 1 },
    slowDisks: [1],
  },
  {
    // A large entry is resent as an empty append, which proves only part of the log to match.
    name: 'conflicting-logs',
    nodes: '3',
    start: `${firstLeader}
      # Member 1 appends an entry that reaches nobody.
      propose 1 a
      write 1
      drop 2 3

      # Member 2 leads term 3. It commits a large entry with member 3, while its messages to member 1 are delayed.
      timeout 3
      nominate 2
      stabilize 2 3
      propose 2 b bytes=50000
      stabilize 2 3`,
    events: { 'tick 2': 2, 'read 1 1': 1, 'reboot 1': 1 },
    slowDisks: [1],
  },
  {
    // The hint of member 3 names an entry that the leader does not have.
    name: 'misleading-hint',
    nodes: '3 log1=1,2,2 log2=1,2 log3=1,3 term1=3 term2=3',
    start: `
      # Member 1 leads term 4. It commits its log with member 2, while its messages to member 3 are delayed.
      nominate 1
      stabilize 1 2`,
    events: { 'tick 1': 1, 'reboot 3': 1 },
  },
  {
    // The leader's disk is slow, so it sends its old entry without its new one.
    name: 'figure-8',
    nodes: '3 log1=1,2 log3=1,3b term1=3 term2=3',
    start: `
      # Members 1 and 3 have led terms 2 and 3, and each has an entry that no other has. Member 1 campaigns again.
      nominate 1
      write 1
      deliver 2 3 type=requestVote
      write 2 3`,
    events: { 'timeout 2': 1, 'nominate 3': 1 },
    slowDisks: [1],
  },
  {
    name: 'late-acknowledgement',
    nodes: '5',
    start: `${firstLeader}
      # Two entries reach only member 5, whose acknowledgement is delayed.
      propose 1 a b
      write 1
      deliver 5
      write 5
      delay 1
      drop 2 3 4

      # Member 2 leads term 3, and replaces them at member 1.
      timeout 3
      timeout 4
      drop 1 2 3 4 5 type=preVote
      nominate 2
      stabilize 1 2 3 4
      drop 5
      isolate 2

      # Member 1 leads again, in term 4.
      timeout 3
      timeout 4
      nominate 1
      write 1
      deliver 3 4 type=requestVote
      write 3 4
      deliver 1 type=requestVoteResponse
      write 1`,
    events: { 'propose 1 c': 1, 'reboot 1|5': 1 },
  },
  {
    name: 'overwritten-twice',
    nodes: '5',
    start: `${firstLeader}
      # An entry reaches only member 5, whose disk is slow.
      propose 1 a
      write 1
      deliver 5
      drop 2 3 4

      # Member 2 leads term 3, and replaces the entry at member 5.
      timeout 3
      timeout 4
      nominate 2
      write 2
      deliver 3 4 type=requestVote
      write 3 4
      deliver 2 type=requestVoteResponse
      deliver 5 type=appendEntries
      isolate 2

      # Member 1 leads term 4, and will send its entry again. Member 5 has still not written the first copy.
      reboot 1
      nominate 1
      nominate 1
      write 1
      deliver 3 4 type=requestVote
      write 3 4
      deliver 1 type=requestVoteResponse
      write 1
      isolate 4
      drop 3 5 type=requestVote`,
    events: { 'reboot 5': 1 },
    slowDisks: [5],
    bounds: { writes: 5 },
  },
];

const reads: readonly Configuration[] = [
  {
    // A leader is asked for a read while it is being replaced.
    name: 'reads',
    nodes: '3',
    start: firstLeader,
    events: { 'read 1|2|3 1': 1, 'tick 1': 2, 'nominate 2': 1, 'timeout 3': 1, 'reboot 1|3': 1 },
  },
  {
    // A new leader may not know yet that the last write is committed.
    name: 'read-after-write',
    nodes: '3',
    start: firstLeader,
    events: { 'read 1|2|3 1': 1, 'propose 1 a': 1, 'nominate 2': 1, 'timeout 3': 1 },
  },
  {
    // A second read arrives while the round of the first is on its way.
    name: 'two-reads',
    nodes: '3',
    start: firstLeader,
    events: { 'read 1|2|3 1': 1, 'read 1|2|3 2': 1, 'tick 1': 1, 'nominate 2': 1, 'timeout 3': 1 },
  },
  {
    name: 'three-reads',
    nodes: '3',
    start: `${firstLeader}
      # The rounds of two reads are on their way, and member 3 has lost contact with the leader.
      read 1 1
      read 1 2
      drop 3
      timeout 3`,
    events: { 'read 1 3': 1, 'nominate 2': 1 },
  },
  {
    name: 'two-reads-in-turn',
    nodes: '3 pipelines=false',
    start: firstLeader,
    events: { 'read 1|3 1': 1, 'read 1|3 2': 1, 'tick 1': 1, 'nominate 2': 1, 'timeout 3': 1 },
  },
  {
    name: 'late-heartbeats',
    nodes: '3',
    start: `${firstLeader}
      # A heartbeat and a heartbeat response of term 2 are delayed.
      tick 1
      deliver 2
      delay 1 3

      # Member 1 restarts, and leads term 3.
      reboot 1
      timeout 2
      drop 1 3 type=preVote
      nominate 1
      stabilize`,
    events: { 'read 1|2|3 1': 1, 'tick 1': 1, 'nominate 2': 1, 'timeout 3': 1 },
  },
  {
    // Without a restart in between, a leader may remember too much of its earlier term.
    name: 'leader-again',
    nodes: '3',
    start: `${firstLeader}
      # All answer a heartbeat of member 1. Then member 2 leads term 3.
      idle 1 2 3 times=1
      timeout 3
      nominate 2
      drop 1 2 3 type=preVote
      stabilize

      # It commits an entry, and nobody else learns that.
      propose 2 a
      write 2
      deliver 1 3
      write 1 3
      deliver 2
      drop 1 3

      # Member 1 is about to win term 4.
      timeout 3
      nominate 1
      write 1
      deliver 3 type=requestVote
      write 3`,
    events: { 'read 1 1': 1, 'nominate 3': 1, 'timeout 2': 1 },
  },
  {
    // The leader and one follower are no quorum here.
    name: 'reads-of-five',
    nodes: '5',
    start: `${firstLeader}
      # Members 4 and 5 lose contact with the leader.
      timeout 4
      timeout 5`,
    events: { 'read 1|2 1': 1, 'nominate 3': 1 },
    bounds: { rounds: 1 },
  },
];

const membership: readonly Configuration[] = [
  {
    name: 'learner',
    nodes: '4 learners=4',
    start: `${firstLeader}
      timeout 3`,
    events: { 'propose 1 a': 1, 'nominate 2|4': 1 },
  },
  {
    name: 'learner-reads',
    nodes: '4 learners=4',
    start: `${firstLeader}
      timeout 3`,
    events: { 'read 1|4 1': 1, 'nominate 2': 1 },
    bounds: { rounds: 2 },
  },
  {
    name: 'learner-of-two-leaders',
    nodes: '4 learners=4',
    start: `${firstLeader}
      # An entry of member 1 is on its way to the learner alone. Member 2 leads term 3, and commits another.
      propose 1 a
      write 1
      drop 2 3
      timeout 3
      nominate 2
      stabilize 2 3`,
    events: { 'tick 2': 1 },
  },
  {
    // A lone voter is its own quorum, until it promotes the learner.
    name: 'one-voter',
    nodes: '2 learners=2',
    start: 'stabilize',
    events: { 'propose 1 a': 1, 'change 1 promote 2': 1, 'read 1|2 1': 1, 'reboot 1': 1 },
    slowDisks: [1],
  },
  {
    name: 'add-member',
    nodes: '3 outside=3',
    start: firstLeader,
    events: { 'change 1 addLearner 3': 1, 'change 1 promote 3': 1, 'nominate 2|3': 1, 'timeout 2|3': 1 },
  },
  {
    name: 'add-voter',
    nodes: '4 learners=4',
    start: `${firstLeader}
      # The promotion of member 4 is on its way, and member 3 has lost contact with the leader.
      change 1 promote 4
      write 1
      timeout 3`,
    events: { 'nominate 2|4': 1 },
  },
  {
    // After two removals at once, the old and the new quorum would not overlap.
    name: 'remove-members',
    nodes: '3',
    start: firstLeader,
    events: { 'change 1 remove 2': 1, 'change 1 remove 3': 1, 'propose 1 a': 1, 'nominate 2|3': 1, 'timeout 2|3': 1 },
  },
  {
    name: 'remove-leader',
    nodes: '3',
    start: firstLeader,
    events: { 'change 1 remove 1': 1, 'read 1|2 1': 1, 'reboot 1': 1, 'nominate 1|2': 1, 'timeout 3': 1 },
  },
  {
    name: 'change-undone',
    nodes: '4',
    start: `${firstLeader}
      # Member 1 appends the removal of member 4, which reaches nobody. Member 2 leads term 3 and will replace it.
      change 1 remove 4
      write 1
      drop 2 3
      timeout 3
      timeout 4
      nominate 2
      stabilize 2 3 4`,
    events: { 'nominate 1': 1, 'timeout 3|4': 2 },
  },
  {
    // Each leader makes only one change, but the two results have quorums that do not overlap.
    name: 'changes-of-two-leaders',
    nodes: '4',
    start: `${firstLeader}
      # Member 1 appends the removal of member 2, and its messages are delayed.
      change 1 remove 2
      write 1

      # Member 2 is about to win term 3.
      timeout 3
      timeout 4
      nominate 2
      write 2
      deliver 3 4 type=requestVote
      write 3 4`,
    events: { 'change 2 remove 1': 1, 'nominate 1': 1 },
  },
];

const member3Delayed = `${firstLeader}
  # Member 3 falls behind, and the leader trims the entries that it lacks. It then answers the leader's heartbeats.
  propose 1 a
  stabilize 1 2
  idle 1 2 times=2
  propose 1 b
  stabilize 1 2
  deliver 3 type=heartbeat
`;

const member3Behind = `${member3Delayed}
  drop 3 type=appendEntries
`;

const snapshots: readonly Configuration[] = [
  {
    name: 'snapshot',
    nodes: '3 trim=1 kept=0',
    start: member3Behind,
    events: { 'propose 1 c': 1, 'tick 1': 1, 'read 3 1': 1, 'reboot 3': 1 },
  },
  {
    name: 'snapshot-and-crash',
    nodes: '3 trim=1 kept=0',
    start: `${member3Behind}
      deliver 1
      report 1
      isolate 2`,
    events: { 'propose 1 c': 1, 'tick 1': 2, 'reboot 1|3': 1 },
    slowDisks: [3],
    bounds: { writes: 3 },
  },
  {
    name: 'snapshot-and-failover',
    nodes: '3 trim=1 kept=0',
    start: `${member3Behind}
      deliver 1
      report 1`,
    events: { 'nominate 2': 1, 'timeout 3': 1, 'reboot 3': 1 },
    slowDisks: [3],
    bounds: { writes: 3 },
  },
  {
    // The appends that member 3 has missed may still arrive, before or while it installs the snapshot.
    name: 'snapshot-and-late-appends',
    nodes: '3 trim=1 kept=0',
    start: `${member3Delayed}
      deliver 1
      report 1
      isolate 2`,
    events: { 'reboot 3': 1 },
    slowDisks: [3],
    bounds: { writes: 3 },
  },
  {
    name: 'snapshot-with-change',
    nodes: '4 learners=4 trim=1 kept=0',
    start: `${firstLeader}
      # Member 3 misses the promotion of member 4, and the others trim that entry.
      change 1 promote 4
      stabilize 1 2 4
      idle 1 2 4 times=2
      propose 1 a
      stabilize 1 2 4
      drop 3 type=appendEntries

      # The leader offers it a snapshot, and members 2 and 4 lose contact with the leader.
      deliver 3
      deliver 1
      report 1
      timeout 2
      timeout 4`,
    events: { 'nominate 2|3': 1, 'timeout 3': 1, 'reboot 2|3': 1 },
  },
  {
    name: 'snapshot-over-conflict',
    nodes: '3 trim=1 kept=0',
    start: `${firstLeader}
      # Member 1 appends three entries that reach nobody.
      propose 1 a b c
      write 1
      drop 2 3

      # Member 2 leads term 3, and trims its shorter log. Member 1 then answers its heartbeats.
      timeout 3
      nominate 2
      stabilize 2 3
      idle 2 3 times=2
      propose 2 d
      stabilize 2 3
      drop 1 type=appendEntries
      deliver 1
      write 1`,
    events: { 'propose 2 e': 1, 'reboot 1': 1 },
    slowDisks: [1],
    bounds: { writes: 3 },
  },
  {
    name: 'lost-stores',
    nodes: '3 trim=2 kept=1',
    start: `${firstLeader}
      # Members 1 and 2 commit an entry without member 3, and then lose their stores. Member 1 has waited long.
      propose 1 a
      stabilize
      propose 1 b
      stabilize 1 2
      crash 1 2
      damage 1 2
      restart 1 2
      drop 3
      tick 1 times=5`,
    events: { 'nominate 1|3': 1 },
  },
];

export const configurations = [...elections, ...replication, ...reads, ...membership, ...snapshots, ...zeroedLogs];
