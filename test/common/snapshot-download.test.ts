/** The reader's side of a snapshot download: the choice of a member, and short reads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openDownload, type SendRequest } from '../../common/operations/snapshot-download.js';
import { manualClock } from '../client/manual-clock.js';

const anyMember = { clock: manualClock(), serializable: false, member: undefined };

/** Members that answer in the given order, of which n1 leads. Their reads are one byte short. */
function members(...order: readonly string[]) {
  const open = new Set<string>();
  let draws = 0;
  const send = async (op: string, { id }: { readonly id: string }): Promise<unknown> => {
    if (op === 'snapshot.end') return open.delete(id);
    if (op === 'snapshot.read') return { file: { size_bytes: 2 }, data: new Uint8Array(1) };
    const member = order[draws++ % order.length];
    open.add(String(draws));
    return { id: String(draws), member, is_leader: member === 'n1' };
  };
  return { send: send as SendRequest, open };
}

test('a follower comes before the leader, and the leader before a member to avoid', async () => {
  for (const [order, expected] of [
    ['n1 n3 n2', 'n2'],
    ['n3 n1', 'n1'],
    ['n3', 'n3'],
  ] as const) {
    const { send, open } = members(...order.split(' '));
    assert.equal((await openDownload(send, { ...anyMember, avoid: ['n3'] })).member, expected);
    assert.equal(open.size, 1);
  }
});

test('a short read fails and ends the download', async () => {
  const { send, open } = members('n2');
  await assert.rejects((await openDownload(send, anyMember)).chunks().next(), { code: 'DataLoss' });
  assert.equal(open.size, 0);
});

/** Downloads what the link carries in 4 s. Returns the time that this took, and the longest queue on the link. */
async function overLink(bytes_per_ms: number, round_trip_ms: number) {
  const clock = manualClock();
  const file = { size_bytes: 4_000 * bytes_per_ms };
  const began_ms = clock.now_ms();
  const seen = { took_ms: Infinity, queue_ms: 0 };
  let free_ms = 0;
  const send = async (op: string, { limit }: { readonly limit: number }): Promise<unknown> => {
    if (op !== 'snapshot.read') return { id: '1', member: 'n2', is_leader: false };
    free_ms = Math.max(free_ms, clock.now_ms()) + limit / bytes_per_ms;
    const queue_ms = free_ms - clock.now_ms();
    seen.queue_ms = Math.max(seen.queue_ms, queue_ms);
    await new Promise<void>((resolve) => clock.setTimeout(resolve, queue_ms + round_trip_ms));
    return { file, data: new Uint8Array(limit) };
  };
  void openDownload(send as SendRequest, { ...anyMember, clock }).then(async ({ chunks }) => {
    let bytes = 0;
    for await (const chunk of chunks()) bytes += chunk.length;
    if (bytes === file.size_bytes) seen.took_ms = clock.now_ms() - began_ms;
  });
  await clock.pass(20_000);
  return seen;
}

test('a download fills a narrow link and a long one, and keeps their queues short', async () => {
  for (const seen of [await overLink(250, 40), await overLink(60_000, 80)])
    assert.ok(seen.took_ms < 5_500 && seen.queue_ms < 600, JSON.stringify(seen));
});
