/**
 * Each function that a program hands to the client may throw, reject, hang, or change what it was given. None of that
 * may alter what is stored, vanish without a report, or become an unhandled rejection, which fails this file.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { format, inspect } from 'node:util';
import { connect } from '../../../client/index.js';
import { start } from '../../actors/requests/limits/limited-cluster.js';
import { findFunctions } from './find-callbacks.js';
import { NO_CALLBACKS, type Row, ROWS, type Stage } from './rows.js';

type Conduct = 'behaves' | 'throws' | 'rejects' | 'hangs' | 'changes its arguments';

test('every function in the public types has a row, or a reason why it is no callback', () => {
  const found = findFunctions(['client/index.ts', 'test-kit/testing/index.ts']).callbacks;
  const isExcused = (name: string): boolean => Object.keys(NO_CALLBACKS).some((owner) => name.startsWith(owner));
  const listed = [...new Set(ROWS.map(({ name }) => name))].sort();
  assert.deepEqual(
    listed,
    found.filter((name) => !isExcused(name)),
  );
});

/** Overwrites all data that can be reached from `value`. It leaves objects with methods alone, such as an actor. */
function spoil(value: unknown, seen = new Set<unknown>()): void {
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  seen.add(value);
  if (value instanceof Uint8Array) value.fill(0x3f);
  else if (value instanceof Error) value.message = 'spoiled';
  else if (Array.isArray(value)) for (const item of value.splice(0)) spoil(item, seen);
  else if (Object.getPrototypeOf(value) === Object.prototype) {
    for (const [name, field] of Object.entries(value)) {
      spoil(field, seen);
      if (typeof field !== 'function') Reflect.set(value, name, 'spoiled');
    }
  }
}

/** The function under test. */
class Subject {
  /** Resolves at the first call. */
  readonly called: Promise<void>;
  calls = 0;
  #onCall = (): void => undefined;
  readonly #hanging: ((error: Error) => void)[] = [];

  constructor(
    private conduct: Conduct,
    private readonly error: Error,
  ) {
    this.called = new Promise((resolve) => (this.#onCall = resolve));
  }

  call(given: unknown[], behave?: (...given: never[]) => unknown): unknown {
    this.calls++;
    this.#onCall();
    if (this.conduct === 'throws') throw this.error;
    if (this.conduct === 'rejects') return Promise.reject(this.error);
    if (this.conduct === 'hangs') return new Promise((_, reject) => this.#hanging.push(reject));
    const result = behave?.(...(given as never[]));
    if (this.conduct === 'changes its arguments') spoil(given);
    return result;
  }

  /** Ends a hang, so that nothing outlives the test. */
  rejectAtLast(): void {
    if (this.conduct === 'hangs') this.conduct = 'rejects';
    for (const reject of this.#hanging) reject(this.error);
  }
}

const isNeeded = ({ role }: Row): boolean => role === 'needed' || role === 'timed';

/** Runs the row's program for ten seconds in a new cluster, and then tells it to stop. */
async function play(t: TestContext, row: Row, conduct: Conduct) {
  const log: string[] = [];
  t.mock.method(console, 'error', (...parts: unknown[]) => log.push(format(...parts)));
  t.mock.method(process, 'emitWarning', (text: string) => log.push(text));
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { cluster, client, run, setRules } = await start(t, {});
  const planted = `planted: ${row.name} ${conduct}`;
  const subject = new Subject(conduct, new Error(planted));
  const stop = new AbortController();
  let ending = 'pending';
  const program = row.run({
    client,
    callback: ((behave) =>
      (...given) =>
        subject.call(given, behave)) as Stage['callback'],
    setRules,
    signal: stop.signal,
    sleep: (span_ms) => new Promise((resolve) => cluster.scheduler.world.after(span_ms, resolve)),
    connect: (options) => {
      const { link, clock, random } = cluster.connect('second');
      return connect({ link, clock, random, ...options });
    },
  });
  const ended = program.then(
    () => (ending = 'resolved'),
    (error: unknown) => (ending = inspect(error)),
  );
  if (row.hasOwnCluster) await (conduct === 'hangs' && isNeeded(row) ? subject.called : ended);
  await cluster.advance(10_000);
  const { entries } = await run(client.text.list(''));
  stop.abort();
  await cluster.advance(2_000);
  t.mock.timers.tick(10_000);
  assert.ok(subject.calls > 0, 'the function was never called');
  const stored = entries.map(({ key, value }) => `${key}=${value}`).join('\n');
  const outcome = { stored, ending };
  subject.rejectAtLast();
  await cluster.advance(2_000);
  const storedAtLast = inspect((await run(client.text.list(''))).entries);
  const reports = [stored, storedAtLast, ending, ...log].join('\n');
  return { outcome, reports, isReported: reports.includes(planted), hasStopped: outcome.ending.includes(planted) };
}

for (const row of ROWS) {
  test(row.where === undefined ? row.name : `${row.name}, ${row.where}`, async (t) => {
    let usual = { stored: '', ending: '' };
    await t.test('behaves', async (t) => {
      usual = (await play(t, row, 'behaves')).outcome;
      assert.equal(usual.ending, 'resolved');
    });
    await t.test('changes its arguments', async (t) => {
      assert.deepEqual((await play(t, row, 'changes its arguments')).outcome, usual);
    });
    for (const conduct of ['throws', 'rejects', 'hangs'] as const) {
      await t.test(conduct, async (t) => {
        const { outcome, reports, isReported, hasStopped } = await play(t, row, conduct);
        const hasTimedOut = conduct === 'hangs' && outcome.ending.includes('DeadlineExceeded');
        assert.ok(isReported || hasTimedOut, 'the failure was not reported');
        if (isNeeded(row)) assert.doesNotMatch(outcome.stored, /done/);
        else if (row.role === 'listener' || !hasStopped) assert.deepEqual(outcome, usual);
        if (row.role === 'timed' && conduct === 'hangs') assert.match(reports, /has not returned/);
      });
    }
  });
}
