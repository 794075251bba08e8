/** Each part of a lesson shows what the guide says there, and an address leads back to the same place. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import test from 'node:test';
import { follow, queryOf, scriptIn } from '../../playground/course/address.js';
import { lessonsOf } from '../../playground/course/lessons.js';
import { act, lessonSession, said } from './support.js';

const lessons = lessonsOf(readFileSync('docs/raft-step-by-step.md', 'utf8'));

/** For each part of each lesson, in order: what its steps must say for the guide's text to be true. */
const shown: Readonly<Record<string, readonly RegExp[]>> = {
  election: [
    /Member 1 timed out.*Members 2 and 3 said yes/,
    /began term 2 as a candidate/,
    /Members 2 and 3 voted for member 1/,
    /Member 1 became the leader of term 2.*committed entry 2 \(empty\)/,
    /heartbeat timer.*restarted their election timer/,
  ],
  write: [
    /as entry 3 \(v1\)/,
    /Members 2 and 3 accepted entry 3/,
    /committed entry 3.*got its OK.*Members 2 and 3 applied/,
    /Member 3 stopped.*OK: v2/,
    /held the read back.*The client read v2/,
  ],
  failover: [
    /member 3 did not arrive.*OK: v1/,
    /Member 1 stopped/,
    /Member 3 timed out.*Member 2 refused member 3 a pre-vote: its log ends with entry 3/,
    /Member 2 timed out.*Member 2 became the leader of term 3/,
    /Member 3 rejected.*Member 3 applied the write: its stored value is now v1/,
    /Member 1 restarted.*leader of term 3.*Member 1 accepted entry 4/,
  ],
  partition: [
    /could not commit entry 4 \(v2\)/,
    /stood still for members 1 and 2.*Member 4 became the leader of term 3/,
    /OK: v3/,
    /^(?!.*client read).*held the read back/,
    /Member 1 stepped down: .* term 3.*cannot know whether v2.*read failed/,
    /Members 1 and 2 overwrote entry 4 \(v2\).*now v3/,
  ],
  'figure-8': [
    /Member 2 accepted entry 3 \(v1\)/,
    /Member 5 became the leader of term 3 with the votes of members 3, 4 and 5.*Member 5 stopped/,
    /term 3 has already begun.*Member 1 became the leader of term 4/,
    /did not commit entry 3 \(v1\), although members 1, 2 and 3/,
    /Members 3 and 4 voted for member 5.*Member 3 overwrote entry 3 \(v1\)/,
    /Member 1 committed entries 3 \(v1\) and 4/,
  ],
  members: [
    /a quorum is 2 of 3.*Member 4 accepted entries 2 .*Member 4 became a learner/,
    /a quorum is 3 of 4/,
    /rejected the removal of member 1: the change in entry 5 is not committed.*Member 4 became a voter/,
    /Member 1 stepped down and left.*Member 2 became the leader/,
  ],
};

test('the guide has a lesson for each script', () => {
  const scripts = readdirSync('playground/course/scripts').map((file) => file.replace('.txt', ''));
  assert.deepEqual(lessons.map(({ name }) => name).sort(), scripts.sort());
});

for (const { name, parts } of lessons) {
  test(`the lesson ${name} plays the guide's parts, and each shows what its text says`, () => {
    const session = lessonSession(name);
    const narrations = session.steps.map(({ move }) => move.narration);
    const headings = parts.map(({ heading }) => heading);
    assert.deepEqual([...new Set(narrations)], headings);
    for (const [i, heading] of headings.slice(1).entries()) {
      const story = narrations.flatMap((narration, at) => (narration === heading ? [said(session, at)] : []));
      assert.match(story.join(' '), shown[name]?.[i] ?? assert.fail(heading));
    }
  });
}

test('the lessons use only the Markdown that the page shows', () => {
  for (const { markdown } of lessons.flatMap(({ parts }) => parts)) {
    const prose = markdown.replace(/<!-- excerpt: [^]*?<!-- end -->/g, '');
    assert.doesNotMatch(prose, /^([-|#>`]{1,4} |\d+\. |```)|<!--|\]\((?!playground\.md\?)/m);
  }
});

test("an address holds the lesson, the step and the reader's moves", () => {
  const script = { kind: 'lesson', name: 'write' } as const;
  const session = lessonSession('write');
  assert.equal(queryOf(script, session, 3), '?lesson=write&step=3');
  session.act(1, 'delay position=0');
  act(session, 'partition 1 2', 'step', 'step', 'step', 'deliver position=0', 'read 2 2', 'crash 1', 'partition');
  const query = new URLSearchParams(queryOf(script, session, 7));
  assert.match(query.get('moves') ?? '', /\.step\*3\./);

  const again = lessonSession('write');
  assert.deepEqual(scriptIn(query), script);
  assert.equal(follow(query, again), 7);
  const states = ({ steps }: typeof session) =>
    steps.map(({ members, messages, requests }) => [members, messages, requests]);
  assert.deepEqual(states(again), states(session));
});

test('an address that the playground cannot have written is refused', () => {
  const refusals = {
    'step=99': /step is "99", but must be 0 to 14/,
    'step=-1': /step is "-1"/,
    'from=x&moves=step': /from is "x"/,
    'moves=nodes+99999': /"nodes 99999" is no move/,
    'moves=step*99999999999': /more than 2000 moves/,
    'moves=crash+9': /no node 9/,
    'moves=restart+1': /1 runs/,
  };
  for (const [query, refusal] of Object.entries(refusals)) {
    assert.throws(() => follow(new URLSearchParams(query), lessonSession('write')), refusal);
  }
});
