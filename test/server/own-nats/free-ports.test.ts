/** Nodes that start together on one machine draw their ports before any of their servers listens. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts, whyNot } from '../../../server/listening/free-ports.js';

test('no port is drawn twice, and a server can listen on each', async () => {
  // By chance alone, about 14 pairs of these draws would overlap.
  const draws = await Promise.all(Array.from({ length: 200 }, () => freePorts(4)));
  assert.equal(new Set(draws.flat()).size, 800);
  assert.equal(await whyNot(draws[0] ?? []), undefined);
});
