/** A renewal waits for the undecoded writes of its own sender, and for no others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UndecodedWrites } from '../../../actors/requests/admission/undecoded-writes.js';
import { ANY_SENDER } from '../../../common/api/origin.js';
import { makeRandom, oneOf } from '../../store/random-operations.js';

const SENDERS = ['a', 'b', ANY_SENDER];

test('[safety] a renewal learns of the earlier writes, and goes on when those of its sender have ended', async () => {
  const random = makeRandom(1);
  for (let round = 0; round < 100; round++) {
    const undecoded = new UndecodedWrites();
    /** The sender of each write that has not ended. */
    const writes: string[] = [];
    const renewers = new Set<string>();
    const renewals: { readonly sender: string; waits: boolean }[] = [];
    for (let step = 0; step < 15; step++) {
      const sender = oneOf(random, SENDERS);
      const kind = random(6);
      assert.equal(undecoded.allows(sender), sender !== ANY_SENDER && !renewers.has(sender));
      if (kind < 3 && undecoded.allows(sender)) {
        undecoded.begin(sender);
        writes.push(sender);
      } else if (kind < 5) {
        for (const ended of writes.splice(random(writes.length + 1), 1)) undecoded.end(ended);
      } else {
        const earlier = undecoded.before(sender, null);
        assert.equal(earlier !== null, sender === ANY_SENDER ? writes.length > 0 : writes.includes(sender));
        const renewal = { sender, waits: earlier !== null };
        void earlier?.finished.then(() => (renewal.waits = false));
        renewers.add(sender);
        renewals.push(renewal);
      }
      await new Promise(setImmediate);
      for (const renewal of renewals) assert.equal(renewal.waits, writes.includes(renewal.sender));
    }
  }
});
