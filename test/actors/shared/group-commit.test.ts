/** Group commit: which items share a write, and which failures end the actor. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { type AnyActorScope, createActor, type EventObject } from 'xstate';
import { fromClass } from '../../../actors/shared/actor.js';
import { GroupCommit, type GroupDone } from '../../../actors/shared/queues/group-commit.js';

/** An actor whose writes end when the test says so. */
function gather(items_max = 10, group_max = Infinity) {
  const writes: { items: readonly string[]; done: (outcome: string) => void; fail: (error: Error) => void }[] = [];
  const written: { items: readonly string[]; outcome: string }[] = [];
  const typesOf = (jobs: readonly EventObject[]) => jobs.map(({ type }) => type);
  const write = (jobs: readonly EventObject[]) =>
    new Promise((done, fail) => writes.push({ items: typesOf(jobs), done, fail }));
  class Writer {
    readonly #queue: GroupCommit<EventObject>;
    constructor(_input: unknown, _system: unknown, { self }: AnyActorScope) {
      this.#queue = new GroupCommit(self, () => group_max, write, items_max);
    }
    handle(message: { type: 'add'; items: string[] } | GroupDone<string>): void {
      if (message.type === 'add') return message.items.forEach((type) => this.#queue.add({ type }));
      written.push({ items: typesOf(this.#queue.writing), outcome: message.outcome });
      this.#queue.next();
    }
  }
  const actor = createActor(fromClass(Writer));
  const errors: unknown[] = [];
  actor.subscribe({ error: (error) => errors.push(error) });
  actor.start();
  const turn = () => new Promise((resolve) => setImmediate(resolve));
  return { actor, writes, written, errors, turn, add: (...items: string[]) => actor.send({ type: 'add', items }) };
}

test('items that arrive during a write all go into the next write, in order', async () => {
  const { writes, written, add, turn } = gather();
  add('a');
  add('b');
  add('c', 'd');
  await turn();
  assert.deepEqual(
    writes.map((write) => write.items),
    [['a']],
  );
  writes[0]?.done('first');
  await turn();
  assert.deepEqual(
    writes.map((write) => write.items),
    [['a'], ['b', 'c', 'd']],
  );
  assert.deepEqual(written, [{ items: ['a'], outcome: 'first' }]);
  writes[1]?.done('second');
  await turn();
  assert.deepEqual(written[1], { items: ['b', 'c', 'd'], outcome: 'second' });
  assert.equal(writes.length, 2, 'nothing waits, nothing is written');
});

test('items that do not fit into a group wait ahead of later items', async () => {
  const { writes, add, turn } = gather(10, 2);
  add('a', 'b', 'c', 'd');
  add('e', 'f');
  for (let number = 0; number < 4; number++) {
    await turn();
    writes[number]?.done('');
  }
  assert.deepEqual(
    writes.map((write) => write.items.join('')),
    ['a', 'bc', 'de', 'f'],
  );
});

test('a write that fails ends the actor with its reason, and is not tried again', async () => {
  const { actor, writes, written, errors, add, turn } = gather();
  add('a');
  add('b');
  await turn();
  writes[0]?.fail(new Error('EIO'));
  await turn();
  assert.equal(actor.getSnapshot().status, 'error');
  assert.match(String(errors[0]), /EIO/);
  assert.equal(writes.length, 1);
  assert.deepEqual(written, []);
});

test('a queue that exceeds its bound fails, rather than losing items', () => {
  const { actor, errors, add } = gather(2);
  add('a');
  add('b', 'c');
  add('d');
  assert.equal(actor.getSnapshot().status, 'error');
  assert.match(String(errors[0]), /more than 2 items/);
});

test('too many items at once exceed the bound, even before the first write has begun', () => {
  const { actor, errors, add } = gather(2);
  add('a', 'b', 'c', 'd');
  assert.equal(actor.getSnapshot().status, 'error');
  assert.match(String(errors[0]), /more than 2 items/);
});

test("a write does not begin during its sender's step", async () => {
  const { writes, add } = gather();
  add('a');
  assert.equal(writes.length, 0);
  await new Promise(setImmediate);
  assert.equal(writes.length, 1);
});
