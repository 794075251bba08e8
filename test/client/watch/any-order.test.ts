/** Watchers come, go and read slowly, while their members lag, reject them, cancel them and are lost, in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Watcher, WatchResponse } from '../../../client/index.js';
import { errors, NO_MEMORY_FOR_WATCHER } from '../../../common/api/errors.js';
import { revision } from '../../../common/raft-types.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { bySize } from '../../size.js';
import { benchOf } from '../client-of.js';
import { turn } from '../manual-clock.js';
import { okAnswer, type Sent } from '../scripted-link.js';
import { ModelMember } from './model-member.js';

const SEEDS = bySize(60, 400);
/** After each round of random steps, all must come to rest. */
const ROUNDS = 10;
const STEPS = 30;
/** A watcher outlasts both. */
const REASONS = [errors.NoLeader.message, NO_MEMORY_FOR_WATCHER];

/** A program's use of one watcher. */
class Reader {
  #isReading = false;
  failure: Error | undefined;

  constructor(
    readonly watcher: Watcher,
    private readonly changes: readonly number[],
    private position: number,
  ) {}

  unreadUpTo(revision: number): number[] {
    return this.changes.filter((at) => at > this.position && at <= revision);
  }

  read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    const reading = this.watcher[Symbol.asyncIterator]().next();
    reading
      .then((next) => next.done === true || this.#judge(next.value))
      .catch((error: Error) => (this.failure = error));
  }

  #judge({ header, events }: WatchResponse): void {
    const told = events.map(({ kv }) => kv.modRevision);
    assert.deepEqual(told, this.unreadUpTo(header.revision), 'each event comes once, in order');
    assert.ok(header.revision >= this.position, 'progress never goes back');
    this.position = header.revision;
    this.#isReading = false;
  }
}

/** Confirms that the history has gone on through an election. */
function confirm(sent: Sent, { timeline, revision: at }: ModelMember): void {
  sent.answerAll((request) => {
    const answer = okAnswer(request);
    if (!answer.ok) return answer;
    const header = { ...answer.header, timeline, revision: at };
    const verdict = {
      op: 'kv.timeline',
      body: { revision: revision(at), verdict: 'valid', time_ms: 0, doubt_ms: 0 },
    } as const;
    return request.op === 'kv.timeline' ? { ok: true, header, result: verdict } : { ...answer, header };
  });
}

async function play(seed: number): Promise<void> {
  const chance = createChance(seed);
  const watchBufferBytes = chance.pick([1, 600]);
  const { client, link, clock } = await benchOf({ replica: 'edge', watchBufferBytes, unprimed: true });
  const changes: number[] = [];
  const readers = new Set<Reader>();
  let latest = 10;
  let timeline = 1;
  const open = (): void => {
    const watcher = client.watch('k', { startRevision: latest + 1 });
    const reader = new Reader(watcher, changes, latest);
    readers.add(reader);
    // Only a watcher that no member has ever accepted may fail for lack of memory.
    watcher.created.catch(() => readers.delete(reader));
  };
  const nextMember = (): ModelMember => {
    if (chance.happens(0.5)) timeline++;
    return new ModelMember(link.opened.pop() ?? assert.fail(), changes, timeline, latest - chance.below(0, 8));
  };
  open();
  let member = nextMember();

  const withReader = (act: (reader: Reader) => unknown) => () => readers.size > 0 && act(chance.pick([...readers]));
  const withServed = (act: (id: number) => void) => () => act(chance.pick([0, ...member.served.keys()]));
  const confirmAll = (): void => link.sent.splice(0).forEach((sent) => confirm(sent, member));
  /** The client notices the gap, and opens its stream again after a pause. */
  const loseMember = (): Promise<void> => {
    member.loseMessage();
    member.heartbeat();
    return clock.pass(200);
  };
  const catchUp = (): void => {
    member.revision = latest;
    confirmAll();
    while (member.handle());
    for (const id of member.served.keys()) member.serve(id);
  };
  const steps: readonly (readonly [weight: number, step: () => unknown])[] = [
    [4, () => changes.push(++latest)],
    [1, () => latest++],
    [3, () => (member.revision = Math.min(latest, member.revision + chance.below(1, 5)))],
    [8, () => member.handle()],
    [1, () => member.handle(chance.pick(REASONS))],
    [8, withServed((id) => member.serve(id))],
    [1, withServed((id) => member.cancel(id, chance.pick(REASONS)))],
    [3, () => member.heartbeat()],
    [1, loseMember],
    [1, confirmAll],
    [2, catchUp],
    [3, () => clock.pass(100)],
    [3, () => readers.size < 5 && open()],
    [2, withReader((reader) => readers.delete(reader) && reader.watcher.cancel())],
    [5, withReader((reader) => reader.read())],
    [5, withReader(({ watcher }) => watcher.requestProgress())],
  ];
  const weighted = steps.flatMap(([weight, step]) => Array.from({ length: weight }, () => step));
  const take = async (step: () => unknown): Promise<void> => {
    await step();
    await turn();
    if (link.opened.length > 0) member = nextMember();
    for (const reader of readers) {
      assert.ifError(reader.failure);
      assert.deepEqual(reader.unreadUpTo(reader.watcher.revision), [], "a watcher's revision is one to resume from");
    }
  };
  const behave = (): Promise<void> => {
    catchUp();
    member.heartbeat();
    for (const reader of readers) reader.read();
    return clock.pass(100);
  };
  const isSettled = (): boolean =>
    [...readers].every((reader) => reader.unreadUpTo(latest).length === 0) &&
    member.served.size === readers.size &&
    member.paused.size === 0;
  for (let round = 0; round < ROUNDS; round++) {
    for (let count = 0; count < STEPS; count++) await take(chance.pick(weighted));
    await take(behave);
    for (let count = 0; !isSettled(); count++) {
      assert.ok(count < 100, 'each watcher gets every event, and the member keeps no other watchers');
      await take(behave);
    }
  }
  await client.close();
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`[safety] each watcher gets each event once, and leaves nothing at its member, seed ${seed}`, () => play(seed));
}
