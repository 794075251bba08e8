/** The check of durability, while the members know different voters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Configuration, index, type MemberId, term } from '../../../common/raft-types.js';
import { createLog } from '../engine/raft-log.js';
import { createRaftChecks, type Witness } from './raft-checks.js';

const configurationOf = (size: number): Configuration => ({
  voters: Array.from({ length: size }, (_, i) => ({ id: BigInt(i + 1) as MemberId, name: `n${i + 1}` })),
  learners: [],
});

/** A leader with five voters commits an entry that `keepers` hold. Then n1, which knows fewer voters, applies it. */
function commitAndApply(keepers: readonly string[], votersKnown: number): void {
  const start = { index: index(0), term: term(0), configuration: configurationOf(5) };
  const hardState = { currentTerm: term(1), votedFor: null, commitIndex: index(1) };
  const entries = [{ index: index(1), term: term(1), kind: 'command', data: new Uint8Array(1) }] as const;
  const witnesses = start.configuration.voters.map(({ id, name }) => {
    const log = createLog(start);
    if (keepers.includes(name)) log.write({ hardState, entries });
    return { id, log };
  });
  const checks = createRaftChecks(() => witnesses);
  checks.stepped({ hardState, configurations: [start] });
  checks.stepped({ hardState, configurations: [{ ...start, configuration: configurationOf(votersKnown) }] });
  checks.applied(witnesses[0] as Witness, entries);
}

test("an entry on a quorum of the committing leader's voters passes, though a follower knows fewer of them", () => {
  assert.doesNotThrow(() => commitAndApply(['n1', 'n2', 'n5'], 4));
});

test("an entry that is only on a quorum of a follower's older voters fails", () => {
  assert.throws(() => commitAndApply(['n1', 'n2'], 3), /durable on a quorum/);
});
