/** The senders that frames with a wrong key claim to have. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Observer } from '../../../actors/peers/observer.js';
import { logDroppedFrames } from '../../../actors/shared/logging/peer-warnings.js';
import { memberId } from '../../../common/raft-types.js';
import { claimedSender, createFrameAuth, seal } from '../../../transport/peers/frame-auth.js';
import { statusReport, testInput, testPorts, testSelf } from '../test-ports.js';
import { recorder } from '../log-recorder.js';

test('a frame’s claimed sender is read with or without a key, but only if it is a valid name', () => {
  const frameOf = (name: string, key: Uint8Array | null): Uint8Array =>
    seal(
      createFrameAuth({ ...testSelf, member: { id: memberId(3n), name } }, key),
      'messages',
      memberId(1n),
      Uint8Array.of(),
    ).subarray(1);
  const signed = frameOf('n3', new Uint8Array(32));
  assert.deepEqual([signed, frameOf('n3', null), frameOf('a\nb', null)].map(claimedSender), ['n3', 'n3', undefined]);
  for (let at = 0; at < signed.length; at++) {
    assert.doesNotThrow(() => claimedSender(signed.subarray(0, at)));
    for (let byte = 0; byte < 256; byte++) assert.doesNotThrow(() => claimedSender(signed.with(at, byte)));
  }
  const warn = (_what: string, fields = {}): void => void logged.push(Object.keys(fields).join());
  const logged: string[] = [];
  logDroppedFrames(testPorts({ logger: { warn } }), 'n1')('signature', 'n3');
  assert.deepEqual(logged, ['reason,unverified_sender,meaning']);
});

test("forged sender names are capped, never displace a member's name, and expire after a minute", () => {
  const { time, clock } = recorder();
  const meters = { members: new Map(), heartbeats_unsent: 0, links: [] };
  const ports = testPorts({ clock, peers: { meters } });
  const observer = new Observer(testInput(ports), { get: () => undefined });
  observer.statusChanged(statusReport({ configuration: { voters: [{ id: memberId(3n), name: 'n3' }], learners: [] } }));
  for (let n = 0; n < 100; n++) observer.wrongKey(`x${n}`);
  observer.wrongKey('n3');
  assert.deepEqual(observer.report().wrong_key_from.slice(15), ['x15', 'n3']);
  time.now_ms += 60_000;
  assert.deepEqual(observer.report().wrong_key_from, []);
});
