/** How many writes a member, a gateway or a replica has in flight. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultPut, defaultRange } from '../../../common/api/default-requests.js';
import { errorOf } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import { RequestQueue } from '../../../common/overload/request-queue.js';
import { Forwarding } from '../../../server/cluster-client/forwarding.js';
import type { Answered } from '../../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { follow } from '../../client/client-of.js';
import { manualClock, turn } from '../../client/manual-clock.js';
import { okAnswer } from '../../client/scripted-link.js';

const key = Uint8Array.of(1);
const put = (bytes: number): Request => ({ op: 'kv.put', body: { ...defaultPut(key), value: new Uint8Array(bytes) } });

for (const [what, write, window] of [
  ['number', put(0), limits.writes_forwarded_min],
  ['size', put(limits.write_bytes_in_flight_min / 4), 4],
] as const) {
  test(`writes wait beyond a certain ${what}, and each frees its place once, however it ends`, async () => {
    const clock = { ...manualClock(), idle_ms: () => 0 };
    const queue = new RequestQueue(clock);
    const forwarding = new Forwarding(clock, () => queue);
    const sent: (PromiseWithResolvers<Answered> & { timeout_ms: number; onHeld: (() => void) | undefined })[] = [];
    const forward = (request: Request) =>
      follow(
        forwarding.inTurn(request, { timeout_ms: 5_000, deadline_ms: clock.now_ms() + 5_000 }, (timeout_ms, onHeld) => {
          const answer = Promise.withResolvers<Answered>();
          sent.push({ ...answer, timeout_ms, onHeld });
          return answer.promise;
        }),
      );
    for (let count = 0; count < window + 5; count++) forward(write);
    await clock.pass(10);
    const steps: [() => unknown, beyond: number][] = [
      [() => undefined, 0],
      [() => sent[0]?.resolve(okAnswer(write) as Answered), 1],
      [() => sent[1]?.reject(errorOf('Timeout')), 2],
      [() => sent[2]?.onHeld?.(), 3],
      [() => sent[2]?.resolve(okAnswer(write) as Answered), 3],
      [() => forward({ op: 'kv.range', body: defaultRange(key) }), 4],
    ];
    for (const [step, beyond] of steps) {
      step();
      await turn();
      assert.equal(sent.length, window + beyond);
    }
    assert.equal(sent[window]?.timeout_ms, 4_990);
  });
}
