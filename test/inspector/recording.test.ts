/** The page's recording of the feed, and the state that it gives for any time. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Actor, childrenOf, raftOf, roleOf } from '../../inspector/page/model/member.js';
import { rateAt } from '../../inspector/page/model/rate.js';
import { createLineCutter } from '../../inspector/page/model/lines.js';
import { createRecording } from '../../inspector/page/model/recording.js';
import { readRecordedLine } from '../../inspector/page/model/feed.js';
import { missingTexts } from '../../inspector/page/model/format.js';
import { actor, counted, frame, actorMessage, snapshot, summary, step } from './frames.js';

const states = ['preCandidate', 'candidate', 'leader'] as const;

/** Raft of n1 goes from follower to leader in frames 2 to 4, and stays there. */
function campaign(frames = 60) {
  const recording = createRecording({ frames: 10_000, bytes: 1e9 });
  recording.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'follower')]), 100);
  let before = 'follower';
  for (let n = 2; n <= frames; n++) {
    const next = states[Math.min(n - 2, 2)] ?? 'leader';
    const report = before === next ? [snapshot('x:1', { n })] : [step('x:1', before, next)];
    before = next;
    recording.add(frame('n1', n, 1_000 + (n - 1) * 100, report), 100);
  }
  return recording;
}

test('a recorded file is read as editors save it', () => {
  const text = '{"a":"ü"}\n{"b":1}\n';
  const saved = [
    Buffer.from(`\uFEFF${text}`),
    Buffer.from(text.replaceAll('\n', '\r\n').trimEnd()),
    Buffer.from(`\uFEFF${text}`, 'utf16le'),
  ];
  for (const bytes of saved) {
    const cutter = createLineCutter();
    const halves = [bytes.subarray(0, 7), bytes.subarray(7), undefined].flatMap((part) => cutter.add(part));
    assert.deepEqual(
      halves.filter((line) => line !== ''),
      ['{"a":"ü"}', '{"b":1}'],
    );
  }
});

describe('a moment of the past', () => {
  // Would be red if going back showed a later state, or the newest one.
  test('shows each member as it was then', () => {
    const recording = campaign();
    const roleAt = (at_ms: number): string => {
      const member = recording.at(at_ms).get('n1');
      return member === undefined ? 'not heard' : roleOf(member);
    };
    assert.deepEqual([900, 1_000, 1_099, 1_100, 1_200, 1_300, 5_000, 99_000].map(roleAt), [
      'not heard',
      'follower',
      'follower',
      'preCandidate',
      'candidate',
      'leader',
      'leader',
      'leader',
    ]);
    assert.deepEqual(raftOf(recording.at(4_050).get('n1') ?? assert.fail())?.context, { n: 31 });
  });

  // Would be red if moments inside one frame could not be told apart: an election takes a few milliseconds.
  test('is exact within a frame', () => {
    const recording = createRecording();
    recording.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'follower')]), 100);
    const events = [step('x:1', 'follower', 'preCandidate')(1_050), step('x:1', 'preCandidate', 'candidate')(1_060)];
    recording.add(frame('n1', 2, 1_100, [], { events }), 100);
    const trail = (at_ms: number) =>
      recording
        .at(at_ms)
        .get('n1')
        ?.trail.map(({ state }) => state);
    assert.deepEqual(trail(1_055), ['follower', 'preCandidate']);
    assert.deepEqual(trail(1_060), ['follower', 'preCandidate', 'candidate']);
  });

  // Would be red if dropping old frames lost their data about actors that still run.
  test('is right after old frames were let go of', () => {
    const recording = createRecording({ frames: 50, bytes: 1e9 });
    recording.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'follower')]), 100);
    for (let n = 2; n <= 200; n++) recording.add(frame('n1', n, 900 + n * 100, [snapshot('x:1', { n })]), 100);
    assert.ok(recording.size.frames <= 50);
    assert.equal(recording.size.frames + recording.missing.forgotten, 200);
    const { from_ms } = recording.span;
    assert.ok(from_ms > 1_000);
    assert.deepEqual(raftOf(recording.at(from_ms).get('n1') ?? assert.fail())?.context, { n: (from_ms - 900) / 100 });
    assert.equal(recording.frames().length, recording.size.frames);
  });
});

describe('what is missing', () => {
  // Would be red if a gap went by without a word, or a page that came late counted what was before its time.
  test('is counted, and said in words', () => {
    const recording = createRecording();
    recording.add(frame('n1', 0, 1_000, []), 10);
    recording.add(frame('n1', 318, 1_100, [], { untold: 5 }), 10);
    recording.add(frame('n1', 321, 1_200, []), 10);
    recording.add(frame('n1', 1, 1_300, [], { life: 'second' }), 10);
    recording.skip(3);
    assert.deepEqual(recording.missing, { untold: 5, lost: 2, skipped: 3, forgotten: 0 });
    assert.deepEqual(missingTexts(recording.missing), [
      '5 messages skipped (rate limit)',
      '3 reports skipped (browser too slow)',
      '2 reports lost in transit',
    ]);
  });

  // Would be red if the bound on bytes were not kept: a page that is left open must not grow without end.
  test('is let go of by bytes, too', () => {
    const recording = createRecording({ frames: 1e6, bytes: 100_000 });
    for (let n = 1; n <= 500; n++) recording.add(frame('n1', n, n, []), 1_000);
    assert.ok(recording.size.bytes <= 100_000);
  });
});

describe('a member', () => {
  // Would be red if actors from before a restart stayed in the tree.
  test('begins anew after a restart, and keeps its past states', () => {
    const recording = campaign();
    recording.add(frame('n1', 1, 9_000, [actor('x:1', 'raft', 'follower')], { life: 'second' }), 10);
    const member = recording.now().get('n1') ?? assert.fail();
    assert.equal(member.actors.size, 1);
    assert.deepEqual(
      member.trail.map(({ state }) => state),
      ['follower', ...states, 'follower'],
    );
  });

  // Would be red if a child were lost whose parent was not reported.
  test('has its actors as a tree', () => {
    const recording = createRecording();
    const report = [actor('x:0', 'node'), actor('x:3', 'rooms', undefined, 'x:0'), actor('x:9', 'raft', 'a', 'x:3')];
    recording.add(frame('n1', 1, 1_000, report), 10);
    const member = recording.now().get('n1') ?? assert.fail();
    const names = (parent: Actor): unknown => [parent.name, childrenOf(member, parent).map(names)];
    assert.deepEqual(names(member.actors.get('x:0') ?? assert.fail()), ['node', [['rooms', [['raft', []]]]]]);
  });

  // Would be red if a single message looked like ten a second, or a rate stood still when nothing came any more.
  test('counts messages, and their rate settles and fades', () => {
    const recording = createRecording();
    recording.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'a'), counted('x:1', 2)]), 10);
    const box = () =>
      [...(raftOf(recording.now().get('n1') ?? assert.fail())?.boxes.values() ?? [])][0] ?? assert.fail();
    assert.ok(rateAt(box(), 1_000) < 2);
    for (let n = 2; n <= 101; n++) recording.add(frame('n1', n, 900 + n * 100, [counted('x:1', 2, 7)]), 10);
    assert.equal(box().count, 202);
    assert.equal(box().waiting_max, 7);
    assert.ok(Math.abs(rateAt(box(), 11_000) - 20) < 2);
    assert.ok(rateAt(box(), 20_000) < 0.1);
  });

  // Would be red if the page grew with every short-lived actor.
  test('forgets actors that are over, the oldest first', () => {
    const recording = createRecording();
    for (let n = 1; n <= 300; n++)
      recording.add(frame('n1', n, n, [actor(`x:${n}`, 'task'), snapshot(`x:${n}`, {}, 'done')]), 10);
    const { actors } = recording.now().get('n1') ?? assert.fail();
    assert.ok(actors.size < 60 && actors.has('x:300') && !actors.has('x:1'));
  });
});

test('frames of several members come back newest first', () => {
  const recording = createRecording();
  recording.add(frame('n1', 1, 1_000, [actorMessage('x:1', 'a')]), 10);
  recording.add(frame('n2', 1, 1_050, [actorMessage('x:1', 'b')]), 10);
  recording.add(frame('n1', 2, 1_100, [summary({})]), 10);
  const order = (until_ms: number) =>
    [...recording.newestFirst(until_ms)].map(({ member, number }) => `${member} ${number}`);
  assert.deepEqual(order(2_000), ['n1 2', 'n2 1', 'n1 1']);
  assert.deepEqual(order(1_060), ['n2 1', 'n1 1']);
});

test('the summaries of an old recording get the fields that they lack', () => {
  const recorded = frame('n1', 1, 1_000, [summary({ requests: 9, client_requests: 9 })]);
  const lacking = /^(client_requests|id|nats_server|sent|actors)$/;
  const line = JSON.stringify(recorded, (key, value: unknown) => (lacking.test(key) ? undefined : value));
  assert.deepEqual(readRecordedLine(line, 1), recorded);
});

test('a line of a file that is no frame is refused with its number and why', () => {
  const line = JSON.stringify(frame('n1', 1, 1_000, []));
  assert.equal(readRecordedLine(line, 1).member, 'n1');
  for (const [text, why] of [
    ['{"number":', /line 7 is not JSON: "\{"number":"/],
    ['[]', /line 7 has no "member"/],
    ['5', /line 7 is not an object/],
    ['{"member":"n1"}', /line 7 has no "at_ms" or no "number"/],
    ['{"member":"n1","at_ms":1,"number":1}', /line 7 has no "events" array/],
  ] as const) {
    assert.throws(() => readRecordedLine(text, 7), why);
  }
});
