/** The trace of a put from the leader's reports, and its steps in words. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { stepsOfPut } from '../../inspector/page/model/put/put-steps.js';
import { traceOfPut } from '../../inspector/page/model/put/put-trace.js';
import { createRecording } from '../../inspector/page/model/recording.js';
import type { Inspected, PeerMessageReport } from '../../common/api/inspection.js';
import { frame } from './frames.js';

const event = (at_ms: number, type: string, fields: object): Inspected => ({
  type: '@xstate.event',
  sessionId: 'x:1',
  createdAt: String(at_ms),
  _version: '',
  event: { type, ...fields },
});
const between = (
  at_ms: number,
  way: PeerMessageReport['way'],
  peer: string,
  type: string,
  fields: object,
): Inspected => ({
  type: 'quorate.letter',
  createdAt: String(at_ms),
  way,
  peer,
  message: { type, ...fields },
});

/** Entry 57 of term 4 at n2, beside a put before it and one after it; n3 answers before n1. */
const way: readonly Inspected[] = [
  event(90, 'confirmAppended', { term: 4, first: 56, ids: [1] }),
  event(100, 'propose', { term: 4, batch: [{ id: 2 }] }),
  event(101, 'confirmAppended', { term: 4, first: 57, ids: [2, 3] }),
  between(101, 'sent', 'n1', 'append.sent', { previous: { index: 56 }, entries: [{}, {}] }),
  between(101, 'sent', 'n3', 'append.sent', { previous: { index: 56 }, entries: [{}, {}] }),
  between(102, 'heard', 'n1', 'append.accepted', { upTo: 56 }),
  event(103, 'log.persisted', { term: 4, lastLog: { index: 58 } }),
  between(104, 'heard', 'n3', 'append.accepted', { upTo: 58 }),
  event(105, 'applied', { term: 4, leases: [] }),
  event(106, 'applied', { entries: [{ index: 57 }, { index: 58 }] }),
  between(109, 'heard', 'n1', 'append.accepted', { upTo: 58 }),
];
const reported = (events: readonly Inspected[]) => {
  const recording = createRecording();
  recording.add(frame('n1', 1, 100, []), 10);
  recording.add(frame('n2', 1, 103, [], { events: events.slice(0, 6) }), 10);
  recording.add(frame('n2', 2, 110, [], { events: events.slice(6) }), 10);
  return recording.newestFirst(Infinity);
};
const put = { ok: true, key: 'k', index: 57, term: 4, revision: 9, took_ms: 6.25 } as const;

describe('a put', () => {
  // Would be red if another entry's acknowledgement were taken for this one's.
  test('is found by its place in the log', () => {
    assert.deepEqual(traceOfPut(reported(way), put), {
      leader: 'n2',
      proposed_ms: 100,
      sent: [
        { member: 'n1', at_ms: 101 },
        { member: 'n3', at_ms: 101 },
      ],
      kept: [
        { member: 'n2', at_ms: 103 },
        { member: 'n3', at_ms: 104 },
        { member: 'n1', at_ms: 109 },
      ],
      applied_ms: 106,
    });
    assert.equal(traceOfPut(reported(way), { term: 3, index: 57 }), undefined);
    assert.equal(traceOfPut(reported(way), { term: 4, index: 59 }), undefined);
  });

  // Would be red if a long batch, of which only the beginning is reported, hid the entries at its end.
  test('is found at the end of a batch that was shortened', () => {
    const many = [{ index: 50 }, '… 99 more'];
    const events = [
      event(1, 'confirmAppended', { term: 4, first: 50, ids: [1, '… 99 more'] }),
      between(2, 'sent', 'n1', 'append.sent', { previous: { index: 49 }, entries: many }),
      event(4, 'applied', { entries: many }),
    ];
    const trace = traceOfPut(reported(events), { term: 4, index: 149 });
    assert.deepEqual([trace?.sent.length, trace?.applied_ms], [1, 4]);
    assert.equal(traceOfPut(reported(events), { term: 4, index: 150 }), undefined);
  });

  test('is reported in steps, with the members that made the majority', () => {
    const steps = stepsOfPut(put, traceOfPut(reported(way), put), ['n1', 'n2', 'n3']);
    assert.deepEqual(
      steps.map(({ name, after_ms }) => [name, after_ms]),
      [
        ['Proposal', 0],
        ['Append', 1],
        ['Acknowledgement', 4],
        ['Commit', null],
        ['Apply', 6],
        ['Response', null],
      ],
    );
    assert.match(steps[1]?.text ?? '', /^n2 sends the entry to n1 and n3/);
    assert.match(steps[2]?.text ?? '', /^n2 and n3 have the entry on disk\. That is 2 of 3/);
  });

  // Would be red if a busy cluster, or one of a single member, showed steps that did not happen.
  test('is shown without the steps that were not reported', () => {
    const unseen = stepsOfPut(put, undefined, ['n1', 'n2', 'n3']);
    assert.ok(unseen.every(({ after_ms }) => after_ms === null));
    assert.match(unseen[2]?.text ?? '', /^2 of 3 members/);
    const alone = { leader: 'n1', proposed_ms: 1, sent: [], kept: [{ member: 'n1', at_ms: 2 }] };
    const [, append, kept] = stepsOfPut(put, { ...alone, applied_ms: 3 }, ['n1']);
    assert.match(append?.text ?? '', /no other voters/);
    assert.match(kept?.text ?? '', /^n1 has the entry on disk\. That is 1 of 1/);
  });
});
