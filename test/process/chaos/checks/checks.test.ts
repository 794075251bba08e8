/** Each check passes a sound record, and finds the errors that are planted in it. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DOCUMENTS, type Resource, type RoundRecord } from '../record.js';
import { failureText } from '../report.js';
import { breachesOf, breachesSoFar, type CheckName, checks } from './all.js';
import {
  contend,
  DOCUMENT,
  enqueue,
  OTHER_DOCUMENT,
  raiseCounter,
  readOfA,
  removeItem,
  soundStory,
  type Story,
  timeOf,
} from './sound-record.js';

const MiB = 2 ** 20;
const SPAN = { began_ms: 200_000, ended_ms: 201_000 };
const FIRST_A = { key: 'a', value: 'first', create: 2, mod: 2, version: 1 };

type Plant = (story: Story, record: RoundRecord) => unknown;

/** A measurement each minute. */
function measure({ measurements }: RoundRecord, resource: Resource, amounts: readonly number[], unit = 1): void {
  for (const [minute, amount] of amounts.entries())
    measurements.push({ owner: 'n1', resource, amount: amount * unit, at_ms: minute * 60_000 });
}

/** Writes of 10 ms each, from two seconds before `SPAN` until after it. */
function writeEvery({ writes }: RoundRecord, gap_ms: number): void {
  const sound = writes.at(-1) as (typeof writes)[number];
  for (let began_ms = SPAN.began_ms - 2_000; began_ms < SPAN.ended_ms + 2_000; began_ms += gap_ms) {
    writes.push({ ...sound, began_ms, ended_ms: began_ms + 10 });
  }
}

/** Claims that a restore to this time gave the keys of the sound restore to revision 5. */
function restoreRevision5At({ recovered }: RoundRecord, time_ms: number): void {
  recovered.push({ how: 'a restore', target: { time_ms }, kvs: recovered[0]?.kvs ?? [] });
}

function killLeaderUntil({ faults }: RoundRecord, lastRevision: number): void {
  const span = { began_ms: timeOf(6) + 100, ended_ms: timeOf(lastRevision), firstRevision: 6, lastRevision };
  faults.push({ name: 'kill the leader', hindersArchive: true, ...span });
}

function timeOutAtReplica({ replicaReads }: RoundRecord, isFollowing: boolean): void {
  replicaReads.push({ caller: 'a replica', error: 'etcdserver: request timed out', isFollowing, ...SPAN });
}

/** For each check: what is planted, what the check must say, and how it is planted. */
const errors: Record<CheckName, readonly (readonly [string, RegExp, Plant])[]> = {
  'histories are linearizable': [
    [
      'a stale read',
      /a stale read: .*no order explains/s,
      (story) => story.call(readOfA, { type: 'kvs', revision: 3, kvs: [FIRST_A] }),
    ],
    [
      'an acknowledged put that the store lacks',
      /no order explains/,
      (story) => story.call({ type: 'put', key: 'b', value: 'lost' }, { type: 'done', revision: 5 }),
    ],
    ['a put that nobody sent', /nobody asked/, (story, { keys }) => story.change([`${keys.prefix}b`, 'made up'])],
    ['a put that is applied twice', /made twice/, (story, { keys }) => story.change([`${keys.prefix}a`, 'second'])],
    [
      'a put that was refused, and applied',
      /said not to be/,
      (story, { keys }) => {
        story.call({ type: 'put', key: 'b', value: 'refused' }, null, null);
        story.change([`${keys.prefix}b`, 'refused']);
      },
    ],
    [
      'a serializable read with an old value under a new revision',
      /what never was/,
      (_, { keys }) => keys.local.push({ input: readOfA, output: { type: 'kvs', revision: 4, kvs: [FIRST_A] } }),
    ],
    [
      "a read that gives a key another key's revision",
      /what never was/,
      (_, { keys }) => {
        keys.local.push({ input: readOfA, output: { type: 'kvs', revision: 3, kvs: [{ ...FIRST_A, mod: 3 }] } });
      },
    ],
    [
      'a wrong value that a later deletion hides',
      /has the changes .*"wrong".*"value":"right"/,
      (story, { keys }) => {
        const put = story.change([`${keys.prefix}b`, 'wrong']);
        story.call({ type: 'put', key: 'b', value: 'right' }, { type: 'done', revision: put });
        const deletion = story.change([`${keys.prefix}b`, null]);
        story.call({ type: 'delete', key: 'b' }, { type: 'deleted', revision: deletion, count: 1 });
      },
    ],
    [
      'a counter that skips a number',
      /counter\/1 is "2 by c" at version 1/,
      (story, { keys }) => {
        story.call({ type: 'swap', key: 'counter/1', expected: 0, value: '2 by c' }, null);
        story.change([`${keys.prefix}counter/1`, '2 by c']);
      },
    ],
  ],
  'nothing acknowledged is lost': [
    [
      'a put whose revision went to another',
      /was put as "lost" at revision 6/,
      (_, { writes }) => writes.push({ key: DOCUMENT, value: 'lost', revision: 6, ...SPAN }),
    ],
    [
      'a key that vanishes without an event',
      /the last read .* is absent/,
      (_, record) => {
        record.last = { ...record.last, kvs: record.last.kvs.filter(({ key }) => key !== DOCUMENT) };
      },
    ],
    ['a revision that the watcher of all keys skips', /revision 4 after 2/, (_, { changes }) => changes.splice(1, 1)],
  ],
  'the members end equal': [
    ['another hash', /n3 has the hash 8/, (_, { hashes }) => hashes.push({ member: 'n3', hash: '8' })],
  ],
  'no watcher misses an event in silence': [
    ['a gap', /got revision 7 .*, where revision 6/, (_, { watches }) => watches[0]?.changes.splice(1, 1)],
    ['half of a revision', /got nothing, where revision 8/, (_, { watches }) => watches[0]?.changes.pop()],
    [
      'an event that comes again',
      /where nothing was due/,
      (_, { watches: [watch] }) => watch?.changes.push(...watch.changes.slice(-1)),
    ],
    [
      'a false report that the history went back',
      /ended after revision 8/,
      (_, { watches }) => Object.assign(watches[0] ?? {}, { error: 'etcdserver: cluster ID mismatch' }),
    ],
    [
      'a watcher that is always cancelled',
      /never got an event/,
      (_, { watches }) =>
        watches.push({ watcher: 'other', prefix: '', after: 8, upTo: 8, changes: [], error: 'compacted' }),
    ],
  ],
  'a view is the store at its revision': [
    [
      'a view with half of a revision',
      /documents\/2 is "added", not absent/,
      (_, { views }) => {
        const kvs = [
          { key: DOCUMENT, value: 'old' },
          { key: OTHER_DOCUMENT, value: 'added' },
        ];
        views.push({ holder: 'a view', prefix: DOCUMENTS, revision: 8, kvs });
      },
    ],
  ],
  'a replica answers every local read, and ends equal to the cluster': [
    [
      'a refused read',
      /failed a local read .* no leader/,
      (_, { replicaReads }) =>
        replicaReads.push({ caller: 'a replica', error: 'no leader', isFollowing: true, ...SPAN }),
    ],
    ['a read that waits for a link that is cut', /timed out/, (_, record) => timeOutAtReplica(record, false)],
    [
      'a copy with the right value and another version',
      /version 9\), not/,
      (story, { replicaCopies }) => {
        const kvs = story.kvs(DOCUMENTS).map((kv) => ({ ...kv, version: 9 }));
        replicaCopies.push({ holder: 'a replica', prefix: DOCUMENTS, revision: 8, kvs });
      },
    ],
  ],
  'no lease ends early': [
    [
      'a renewal that did not count',
      /leased was gone/,
      (_, { leases }) => leases.push({ key: 'leased', promised_ms: timeOf(99) }),
    ],
  ],
  'two callers never lead at once': [
    [
      'a successor that begins too early',
      /c led under 7 .* b under 6/,
      (_, { tenures }) => tenures.push({ holder: 'c', token: 7, began_ms: 2_999, ended_ms: 4_000 }),
    ],
    [
      'a token that goes back',
      /c led under 6 .* b under 6/,
      (_, { tenures }) => tenures.push({ holder: 'c', token: 6, began_ms: 3_000, ended_ms: 4_000 }),
    ],
  ],
  'a lock has one holder': [
    [
      'a second holder',
      /when the lock was .*holder's/,
      (story) => raiseCounter(story, 'other', contend(story, 'other'), 2),
    ],
  ],
  'a queue gives out each item once, in order': [
    ['an item for two consumers', /x was dequeued twice/, (_, { queue }) => queue.dequeued.push('x')],
    ['an item for no consumer', /no consumer got y/, (story) => removeItem(story, 'y')],
    ['an item out of turn', /z was taken before/, (story) => removeItem(story, 'z')],
    ['an item that is stored twice', /x was stored again/, (story) => enqueue(story, 'x')],
    ['an item that is lost', /w was enqueued, and never/, (_, { queue }) => queue.enqueued.push('w')],
  ],
  'undo puts a prefix back': [
    [
      'a key that it leaves out',
      /after the undo to 5, .*2 is "left"/,
      (story, { undos }) => {
        const seen = story.put(OTHER_DOCUMENT, 'left');
        undos.push({ prefix: DOCUMENTS, to: 5, seen, revisions: [], after: seen });
      },
    ],
    [
      "a caller's change that it overwrites",
      /overwrote a caller's change/,
      (story, { undos }) => {
        const seen = story.put(DOCUMENT, 'planned');
        const first = story.change([OTHER_DOCUMENT, null]);
        story.put(DOCUMENT, 'meanwhile');
        const after = story.change([DOCUMENT, 'old']);
        undos.push({ prefix: DOCUMENTS, to: 5, seen, revisions: [first, after], after });
      },
    ],
  ],
  'the archive has every change': [
    [
      'a gap without a fault',
      /got revision 7 .*, where revision 6/,
      (_, { archived }) => archived.changes.splice(1, 1),
    ],
    [
      'half of a revision, also under a fault',
      /got nothing, where revision 8/,
      (_, record) => {
        killLeaderUntil(record, 8);
        record.archived.changes.pop();
      },
    ],
  ],
  'a restore equals what callers saw': [
    [
      'the revision before its target',
      /as of revision 6: .* is "old"/,
      (_, { recovered }) => recovered.push({ how: 'a restore', target: { revision: 6 }, kvs: recovered[0]?.kvs ?? [] }),
    ],
    [
      'a put from before its time is missing',
      /from 6 to 6/,
      (_, record) => restoreRevision5At(record, timeOf(6) + 500),
    ],
    ['a put from after its time is there', /from 4 to 4/, (_, record) => restoreRevision5At(record, timeOf(4) + 500)],
  ],
  'a lost history raises the alarm, and nothing else does': [
    ['an alarm without a loss', /false alarm/, (_, { alarms }) => alarms.push({ witness: 'part', at_ms: 1 })],
    [
      'an alarm before the loss',
      /false alarm/,
      (_, record) => {
        record.loss = { at_ms: 2, witnesses: ['part'] };
        record.alarms.push({ witness: 'part', at_ms: 1 });
      },
    ],
    ['a loss without an alarm', /has not noticed/, (_, record) => (record.loss = { at_ms: 2, witnesses: ['part'] })],
  ],
  'a reconnect reads no keys, and takes few bytes': [
    [
      'a value that is sent again',
      /100000 bytes/,
      (_, { reconnects }) => reconnects.push({ bytes: 100_000, reads: 0 }),
    ],
    ['a read', /1 reads/, (_, { reconnects }) => reconnects.push({ bytes: 5_000, reads: 1 })],
  ],
  'a tenant within its limits is not refused': [
    [
      'a refusal for a rate',
      /too many requests/,
      (_, { quietCalls }) => quietCalls.push({ caller: 'quiet', error: 'etcdserver: too many requests', ...SPAN }),
    ],
    [
      'a refusal for space',
      /space exceeded/,
      (_, { quietCalls }) => quietCalls.push({ caller: 'quiet', error: 'mvcc: database space exceeded', ...SPAN }),
    ],
    [
      'limits that refuse nobody',
      /the flood was never refused/,
      (_, { quietCalls }) =>
        quietCalls.push(...Array.from({ length: 100 }, () => ({ caller: 'quiet', error: '', ...SPAN }))),
    ],
  ],
  'doctor agrees with the writes': [
    [
      'down while writes succeed',
      /while writes succeeded/,
      (_, record) => {
        writeEvery(record, 50);
        record.diagnoses.push({ health: 'down', verdict: 'it does not serve', ...SPAN });
      },
    ],
    [
      'healthy without a quorum',
      /while no write could succeed/,
      (_, { diagnoses }) => diagnoses.push({ health: 'healthy', verdict: '', began_ms: 100_000, ended_ms: 101_000 }),
    ],
  ],
  'memory, file descriptors and disk space level off': [
    [
      'sockets that stay open',
      /file descriptors/,
      (_, record) => measure(record, 'file descriptors', [40, 50, 60, 70, 80, 90]),
    ],
    [
      'backups that are never removed',
      /backups over 5 min: 0, 8, 16/,
      (_, record) => measure(record, 'backups', [0, 4, 8, 12, 16, 20]),
    ],
    [
      'log segments that are never removed',
      /data directory/,
      (_, record) => measure(record, 'data directory', [0, 30, 60, 90, 120, 150], MiB),
    ],
    [
      'archive files that are never removed',
      /archive files/,
      (_, record) => measure(record, 'archive files', [1, 6, 11, 16, 21, 26]),
    ],
    [
      'a heap that grows beneath its garbage',
      /heap/,
      (_, record) => measure(record, 'heap', [50, 300, 100, 300, 150, 300], MiB),
    ],
  ],
};

/** What a slow machine or a fault causes, and no check may hold against the product. */
const innocent: Record<string, Plant> = {
  'a serializable read falls between two deletions that got no answer': (story, { keys }) => {
    const [b, c] = ['b', 'c'].map((key) => {
      const revision = story.change([`${keys.prefix}${key}`, key]);
      story.call({ type: 'put', key, value: key }, { type: 'done', revision });
      return { key, value: key, create: revision, mod: revision, version: 1 };
    }) as [typeof FIRST_A, typeof FIRST_A];
    story.call({ type: 'delete', key: b.key }, null);
    story.call({ type: 'delete', key: c.key }, null);
    const revision = story.change([`${keys.prefix}${c.key}`, null]);
    story.change([`${keys.prefix}${b.key}`, null]);
    const input = { type: 'readBoth', keys: [b.key, c.key], serializable: true } as const;
    keys.local.push({ input, output: { type: 'kvs', revision, kvs: [b] } });
  },
  'doctor finds the cluster down while writes are slow': (_, record) => {
    writeEvery(record, 1_200);
    record.diagnoses.push({ health: 'down', verdict: 'it does not serve', ...SPAN });
  },
  'a connected replica leaves a read to a slow cluster': (_, record) => timeOutAtReplica(record, true),
  'an item is lost with the answer of its dequeue': (story, { queue }) => {
    removeItem(story, 'y');
    queue.doubtful++;
  },
  'the deletion by an unanswered call is applied late': (story, { keys }) => story.change([`${keys.prefix}a`, null]),
  'an undo overwrites a change that was made before its plan was whole': (story, { undos }) => {
    const seen = story.put(DOCUMENT, 'seen');
    story.put(DOCUMENT, 'planned');
    const after = story.change([DOCUMENT, 'old']);
    undos.push({ prefix: DOCUMENTS, to: 5, seen, revisions: [after], after });
  },
  'memory grows, and then stays': (_, record) => {
    measure(record, 'resident memory', [100, 300, 440, 450, 450, 460], MiB);
  },
  'a restore to a time lacks a put whose time a killed member had noted': (_, record) => {
    killLeaderUntil(record, 7);
    restoreRevision5At(record, timeOf(6) + 500);
  },
  'a restore to a time shows no trace of a key that came and went just before': (story, { recovered }) => {
    const time_ms = timeOf(story.put(OTHER_DOCUMENT, 'lasting')) + 500;
    story.change(['brief', '']);
    story.change(['brief', null]);
    story.change([DOCUMENT, null]);
    recovered.push({ how: 'a restore', target: { time_ms }, kvs: story.kvs('') });
  },
  'the archive lacks a revision from before a member was killed': (_, record) => {
    killLeaderUntil(record, 7);
    record.archived.changes.splice(1, 1);
  },
};

function recordWith(plant: Plant): RoundRecord {
  const story = soundStory();
  plant(story, story.record);
  return story.record;
}

test('a sound record passes all checks', () => assert.deepEqual(breachesOf(soundStory().record), []));

for (const name of Object.keys(checks) as CheckName[]) {
  describe(name, () => {
    for (const [error, found, plant] of errors[name]) {
      test(`finds ${error}`, () => assert.match(checks[name](recordWith(plant)).join('\n'), found));
    }
  });
}

for (const [what, plant] of Object.entries(innocent)) {
  test(`no check fails if ${what}`, () => assert.deepEqual(breachesOf(recordWith(plant)), []));
}

test('a round that is cut short is judged as far as its changes are recorded', () => {
  const { record } = soundStory();
  const cutShort = { ...record, changes: record.changes.filter(({ revision }) => revision <= 7) };
  assert.deepEqual(breachesSoFar(cutShort), []);
  record.watches[0]?.changes.splice(1, 1);
  assert.equal(breachesSoFar(cutShort)[0]?.promise, 'no watcher misses an event in silence');
});

test('a failure names its seed, the broken promise, the faults and its files', () => {
  const record = recordWith((_, { hashes, faults }) => {
    hashes.push({ member: 'n3', hash: '8' });
    faults.push({ name: 'kill two', hindersArchive: true, firstRevision: 4, lastRevision: 9, ...SPAN });
  });
  const text = failureText({ seed: 77, breaches: breachesOf(record), record, directory: '/kept' });
  assert.match(
    text,
    /^Seed 77 .*BROKEN: the members end equal.*n3 .*kill two: .*\(revision 4\).*\(revision 9\).*\/kept$/s,
  );
});
