/** The playground's session shows what the scenarios' tests check, and a reader can leave it at any step. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parse, play } from '../../playground/player/scenario.js';
import { Playthrough } from '../../playground/player/session.js';
import { newestLeader } from '../../playground/player/view.js';
import { readScenario, scenarioNames } from '../scenarios/files.js';
import { act, stepUntil } from './support.js';

test('every scenario shows all its comments, and ends with the terms and commits that its test reaches', () => {
  for (const name of scenarioNames()) {
    const blocks = readScenario(name);
    const session = new Playthrough(blocks);
    for (const line of blocks.flatMap(({ comment }) => comment)) {
      assert.ok(
        session.steps.some(({ move }) => move.narration?.includes(line.slice(1).trim())),
        `${name}: ${line}`,
      );
    }
    const status = play([...blocks, ...parse('status')]).blocks.at(-1)?.output ?? '';
    for (const { id, role, currentTerm, commitIndex } of act(session).members) {
      const rest = role === 'stopped' ? 'is down' : `${role}\\S* t${currentTerm} .* commit ${commitIndex} `;
      assert.match(status, new RegExp(`^${id} ${rest}`, 'm'), name);
    }
  }
});

test('a command continues from the step that is shown, also in the middle of another command', () => {
  const session = new Playthrough(readScenario('election/campaign.txt'));
  for (const [at, { members, messages }] of [...session.steps.entries()].reverse()) {
    session.act(at, 'status');
    assert.equal(session.steps.length, at + 2);
    assert.deepEqual([act(session).members, act(session).messages], [members, messages]);
  }
});

test('a command that fails halfway leaves no change', () => {
  const session = new Playthrough(parse('nodes 3'));
  assert.throws(() => act(session, 'crash 1 9'), /no node 9/);
  assert.equal(act(session, 'status').members[0]?.role, 'follower');
});

test('the minority of a partition replicates an entry, cannot commit it, and loses it later', () => {
  const session = new Playthrough(parse('nodes 5\ncampaign 1\nstabilize'));
  const steps = Array<string>(80).fill('step');
  const third = (...commands: string[]) =>
    act(session, ...commands, ...steps).members.map(({ log }) => `${log[2]?.entry.kind} ${log[2]?.state}`);
  const [lost, kept] = ['command on disk', 'empty committed'];
  assert.deepEqual(third('partition 1 2', 'propose 1 x'), [lost, lost, kept, kept, kept]);
  assert.deepEqual(third('partition'), [kept, kept, kept, kept, kept]);
});

test('a failover is no split vote, also where two members have drawn the same timeout', () => {
  for (const script of ['nodes 3', 'nodes 5', 'nodes 3 heartbeat=4 seed=168', 'nodes 5 heartbeat=4 seed=168']) {
    const session = new Playthrough(parse(script));
    const elect = () => newestLeader(stepUntil(session, (step) => newestLeader(step) !== undefined)) ?? assert.fail();
    const first = elect();
    act(session, 'stabilize', `crash ${first.id}`);
    assert.equal(elect().currentTerm, first.currentTerm + 1, script);
    const campaigns = session.steps.flatMap(({ members }) => members.filter(({ role }) => role === 'candidate'));
    assert.equal(new Set(campaigns.map(({ id }) => id)).size, 2, script);
  }
});
