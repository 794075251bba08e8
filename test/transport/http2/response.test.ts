/** What unsent responses count against the server's memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Budget, CHUNK_OVERHEAD, ChunkBudget } from '../../../transport/http2/budget.js';
import { FrameWriter } from '../../../transport/http2/frame-writer.js';
import { PendingResponse } from '../../../transport/http2/response.js';

test('a large chunk counts once, until the last response has sent or dropped it', () => {
  const [unsent, memory, writer] = [new Budget(0), new ChunkBudget(0), new FrameWriter(200_000)];
  const [sent, dropped] = [new PendingResponse(unsent, memory), new PendingResponse(unsent, memory)];
  const chunk = new Uint8Array(100_000);
  sent.push(chunk);
  dropped.push(chunk);
  assert.equal(memory.used, chunk.length + 2 * CHUNK_OVERHEAD);
  for (const response of [sent, dropped, sent]) response.moveTo(writer, 50_000);
  assert.equal(memory.used, chunk.length + CHUNK_OVERHEAD);
  dropped.discard();
  assert.deepEqual([unsent.used, memory.used], [0, 0]);
});
