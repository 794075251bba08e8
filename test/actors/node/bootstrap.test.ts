/** Coming into a cluster: which answers a founder counts, and what ends an attempt to join. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { join } from '../../../actors/node/enter-cluster.js';
import { JoinAttempt, JoinRefusedError } from '../../../actors/node/join.js';
import type { JoinInput } from '../../../actors/node/join-input.js';
import { type ClusterId, memberId } from '../../../common/raft-types.js';
import type { LogState } from '../../../store/ports.js';
import type { BootstrapMessage } from '../../../transport/ports/peers.js';
import { manualClock } from '../../client/manual-clock.js';
import { memberOf } from '../../store/kv-steps.js';
import { startedAt, testInput, testPorts, testSettings } from '../test-ports.js';

test('a slow answer counts, but not a stale one, nor one to a data directory that is gone', async () => {
  const clock = manualClock();
  const names = ['n1', 'n2', 'n3'];
  const asked: number[] = [];
  let bootstraps = 0;
  const empty: LogState = { ...startedAt(0), cluster: null, stateDirectory: 'store/0', configurations: [] };
  const bootstrap = (): Promise<LogState> => {
    bootstraps++;
    return Promise.resolve({ ...empty, cluster: 9n as ClusterId });
  };
  const ports = testPorts({
    clock,
    random: { below: (_from, to) => to - 7 },
    log: { bootstrap },
    peers: {
      sendMembership: () => undefined,
      sendBootstrap: (_to: string, message: BootstrapMessage) =>
        void (message.type === 'birth.asked' && asked.push(message.round)),
    },
  });
  const input = testInput(ports, testSettings({ initial_members: names }));
  const inbox: JoinInput['inbox'] = { receive: null };
  const joined = join(
    { ...input, system: { get: () => undefined }, inbox, state: empty },
    new AbortController().signal,
  );
  await new Promise(setImmediate);
  const receive = (round: number): void => {
    const answer = { type: 'birth.answered', round, members: names, cluster: null } as const;
    for (const [i, name] of ['n2', 'n3'].entries()) {
      inbox.receive?.({ type: 'bootstrap', from: memberOf(BigInt(i + 2), name), message: answer });
    }
  };
  // The directory that was wiped had asked in its first rounds too.
  for (let round = 0; round < 1_000; round++) receive(round);
  await clock.pass(3_000);
  receive(asked[0] ?? 0);
  assert.equal(bootstraps, 0);
  const slow = asked.at(-1) ?? 0;
  await clock.pass(900);
  receive(slow);
  assert.equal(bootstraps, 1);
  assert.equal((await joined).cluster, 9n);
  assert.equal(bootstraps, 1);
});

test('[safety] responses with a wrong key end a node that only joins, but not one of the first members', () => {
  const outcomeWith = (initial_members: string[]): unknown => {
    let outcome: unknown;
    const ports = testPorts({ clock: manualClock(), peers: { sendMembership: () => undefined } });
    const attempt = new JoinAttempt(ports, testSettings({ initial_members }), memberId(1n), (given) => {
      outcome = given;
    });
    for (let round = 0; round < 100; round++) {
      attempt.round();
      attempt.wrongKey();
    }
    return outcome;
  };
  assert.ok(outcomeWith([]) instanceof JoinRefusedError);
  assert.equal(outcomeWith(['n1', 'n2', 'n3']), undefined);
});
