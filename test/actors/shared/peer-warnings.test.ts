/** The warnings about dropped peer frames. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logDroppedFrames } from '../../../actors/shared/logging/peer-warnings.js';
import type { Logger } from '../../../actors/shared/ports.js';
import { manualClock } from '../../client/manual-clock.js';

test('of two processes of one name the members say that only the later one is heard, once', () => {
  const logged: string[] = [];
  const record = (what: string, facts: unknown): void => void logged.push(`${what} ${JSON.stringify(facts)}`);
  const logger: Logger = { info: record, warn: record, error: record };
  const logDropped = logDroppedFrames({ logger, clock: manualClock() }, 'n1');
  for (let frame = 0; frame < 100; frame++) logDropped('epoch', 'n3');
  assert.equal(logged.length, 1);
  assert.match(logged[0] ?? '', /^peer message dropped .*a newer process runs as n3/);
});
