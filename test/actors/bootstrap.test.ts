/** Coming into a cluster: which answers a founder counts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newInboundHandlers } from '../../actors/inbound.js';
import { join } from '../../actors/bootstrap.js';
import type { NodePorts, NodeSettings } from '../../actors/ports.js';
import type { Epoch } from '../../machines/common/raft-types.js';
import type { LogState } from '../../store/ports.js';
import type { BootstrapMessage } from '../../transport/ports/peers.js';
import { memberOf } from '../store/kv-steps.js';

test('an answer to a data directory that is gone is no answer to the one that took its name', async () => {
  const names = ['n1', 'n2', 'n3'];
  const asked: number[] = [];
  let bootstraps = 0;
  const nothing = (): undefined => undefined;
  const ports = {
    clock: { setTimeout: nothing, clearTimeout: nothing, now_ms: () => 0 },
    logger: { info: nothing, warn: nothing, error: nothing },
    random: { below: (_from: number, to: number) => to - 7 },
    log: { bootstrap: () => Promise.resolve({ cluster: 9n, bootstraps: ++bootstraps }) },
    peers: {
      sendBootstrap: (_to: string, message: BootstrapMessage) =>
        void (message.type === 'birth.asked' && asked.push(message.round)),
    },
  } as unknown as NodePorts;
  const inbound = newInboundHandlers(ports, nothing);
  const joined = join(
    {
      ports,
      settings: { initial_members: names } as unknown as NodeSettings,
      self: { member: memberOf(1n, 'n1'), cluster_name: 'c', epoch: 1 as Epoch },
      state: { cluster: null } as LogState,
      inbound,
    },
    new AbortController().signal,
  );
  await new Promise(setImmediate);
  const receive = (round: number): void => {
    const answer = { type: 'birth.answered', round, members: names, cluster: null } as const;
    for (const [i, name] of ['n2', 'n3'].entries()) inbound.peers?.bootstrap(memberOf(BigInt(i + 2), name), answer);
  };
  // The directory that was wiped had asked in its first rounds too.
  for (let round = 0; round < 1_000; round++) receive(round);
  assert.equal(bootstraps, 0);
  receive(asked[0] ?? 0);
  assert.equal((await joined).cluster, 9n);
  assert.equal(bootstraps, 1);
});
