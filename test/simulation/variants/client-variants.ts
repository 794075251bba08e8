/** Broken variants of the client: the product's own, over a real store, with one of its ports replaced. */
import { toAnswer } from '../../../actors/requests/writes/proposer.js';
import { clientRandom } from '../../../client/clock.js';
import type { Random } from '../../../common/base/clock.js';
import { encodeCommand } from '../../../common/formats/codec.js';
import { toCommand } from '../../../common/operations/commands.js';
import { type ClusterId, index, memberId, revision, term } from '../../../common/raft-types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { clientOver, follow } from '../../client/client-of.js';
import { manualClock, sameChance } from '../../client/manual-clock.js';
import { scriptedLink, type Sent } from '../../client/scripted-link.js';
import { noChoices } from '../../store/kv-steps.js';
import { must, SimulationFailure } from '../checks/failure.js';
import type { BrokenVariant } from './broken-variant.js';
import { playCutResponse } from './scripted-watches.js';

export interface ClientVariant extends BrokenVariant {
  readonly level: 'client';
  readonly play: () => Promise<SimulationFailure | null>;
}

export const clientVariants: readonly ClientVariant[] = [
  {
    level: 'client',
    name: 'request id of a restarted client reused',
    breaks: 'each run of a client process draws the same bits and counts from the same number',
    check: 'a write of a new process is done, whatever the one before it wrote',
    seeds: 1,
    play: () => playRestart(sameChance),
  },
  {
    level: 'client',
    name: 'resume inside a revision',
    breaks: 'a part of a response is taken for all of it: the client goes on after a revision that it has half of',
    check: 'a watcher sees a revision whole, and as it was',
    seeds: 1,
    play: () => playCutResponse(1, (part) => ({ ...part, fragment: false })),
  },
  {
    level: 'client',
    name: "a probe's 503 taken for the write's",
    breaks: 'when a probe finds no leader, the write that was sent before it counts as not delivered',
    check: 'a write that was applied is never reported as not applied',
    seeds: 1,
    play: () => playDyingLeader('blame the write'),
  },
  {
    level: 'client',
    name: 'repeat under a new request id',
    breaks: 'a write that is repeated after a probe has found no leader gets a new number',
    check: 'a repeated write is applied once',
    seeds: 1,
    play: () => playDyingLeader('renumber'),
  },
];

/** A process writes, ends, and another incarnation of it writes something else: both must be done. */
export async function playRestart(random: Random = clientRandom): Promise<SimulationFailure | null> {
  const clock = manualClock();
  const kv = new MvccStore(new MemoryEngineFactory(), clock);
  await kv.open('store/0');
  const decide = createDecider(kv);
  try {
    for (const incarnation of ['first', 'second']) {
      const link = scriptedLink();
      link.onSent = (sent) => void decide(sent);
      const client = await clientOver({ random, clock, link }, () => Promise.reject(new Error('a link is given')));
      const outcome = await client.kv.put(`of the ${incarnation}`, incarnation).then(
        () => 'done',
        (error: unknown) => String(error),
      );
      must(outcome === 'done', 'a write of a new process is done, whatever the one before it wrote', {
        incarnation,
        outcome,
      });
      await client.close();
    }
    await kv.flush();
    must(kv.status.keys === 2, 'each write of each process is there', { keys: kv.status.keys });
    return null;
  } catch (error) {
    if (error instanceof SimulationFailure) return error;
    throw error;
  } finally {
    await kv.close();
  }
}

/** A leader applies a write and dies before it answers. For one write a successor comes, and for another none does. */
export async function playDyingLeader(flaw?: 'blame the write' | 'renumber'): Promise<SimulationFailure | null> {
  const [clock, link] = [manualClock(), scriptedLink()];
  const kv = new MvccStore(new MemoryEngineFactory(), clock);
  await kv.open('store/0');
  const decide = createDecider(kv);
  const client = await clientOver({ random: sameChance, clock, link }, () => Promise.reject(new Error('unused')));
  const putAtDyingLeader = async (afterwards: (sent: Sent) => void) => {
    link.onSent = (sent) => {
      if (sent.requests[0]?.request.op !== 'kv.put') return void decide(sent);
      void decide({ ...sent, answer: () => undefined });
      [link.probesGet, link.onSent] = ['noResponders', afterwards];
      if (flaw === 'blame the write') clock.setTimeout(() => sent.fail('noResponders'), 10);
    };
    const put = follow(client.kv.put('k', 'v', { timeoutMs: 300 }));
    await clock.pass(400);
    await kv.flush();
    return put;
  };
  try {
    const shift = flaw === 'renumber' ? 1_000 : 0;
    const { state } = await putAtDyingLeader((sent) => void decide(renumbered(sent, shift)));
    const { revision } = kv.status;
    must(state === 'ok' && revision === 2, 'a repeated write is applied once', { state, revision });
    const { error } = await putAtDyingLeader((sent) => sent.fail('noResponders'));
    must(error?.maybe_applied === true, 'a write that was applied is never reported as not applied', { error });
    return null;
  } catch (error) {
    if (error instanceof SimulationFailure) return error;
    throw error;
  } finally {
    await client.close();
    await kv.close();
  }
}

const renumbered = (sent: Sent, by: number): Sent => ({
  ...sent,
  requests: sent.requests.map((each) => ({ ...each, number: each.number + by })),
  answer: (answers, done) =>
    sent.answer(
      answers.map((each) => ({ ...each, number: each.number - by })),
      done,
    ),
});

/** A cluster of one that never fails: every request is an entry, decided by the real store. */
function createDecider(kv: MvccStore): (sent: Sent) => Promise<void> {
  let last = 0;
  return async (sent) => {
    const { client, requests } = sent;
    const answers: { readonly number: number; readonly answer: Answer }[] = [];
    for (const { number, since, request } of requests) {
      last++;
      const at = { index: index(last), term: term(1) };
      const reads = request.op === 'kv.range';
      const id = client === null ? null : { client, number, since };
      const data = reads
        ? null
        : encodeCommand({ request: id, refused: null, operation: toCommand(request, noChoices) });
      const [entry] = await kv.apply([data === null ? { ...at, kind: 'empty' } : { ...at, kind: 'command', data }]);
      const decided = entry?.result ? toAnswer(1n as ClusterId, memberId(1n), request.op, entry, kv) : null;
      answers.push({ number, answer: decided ?? emptyRange(last) });
    }
    sent.answer(answers, true);
  };
}

/** What the client asks first, to learn the cluster and its index. */
function emptyRange(at: number): Answer {
  const header = { cluster_id: 1n as ClusterId, member_id: memberId(1n), revision: 1, raft_term: 1, raft_index: at };
  return {
    ok: true,
    header,
    result: { op: 'kv.range', body: { revision: revision(1), kvs: [], more: false, count: 0 } },
  };
}
