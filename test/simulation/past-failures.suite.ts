/** Failures that a random seed once found, as scripts: a seed loses its history whenever timing changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playCluster, type Stage } from './engine/cluster-script.js';
import { clientOver } from '../client/client-of.js';
import type { Client, Watcher, WatchResponse } from '../../client/index.js';
import { createIncarnation } from '../../test-kit/testing/simulated/incarnation.js';
import { MemoryLink } from '../../transport/memory/link.js';
import type { ClientLink, LinkMessage } from '../../transport/ports/link.js';
import { defaultRange } from '../../common/api/default-requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { fromText } from '../../common/base/bytes.js';
import type { KvStore } from '../../store/ports.js';
import type { Answer, Request } from '../../transport/ports/client-api.js';
import { limits } from '../../common/limits.js';
import { headerNames } from '../../transport/wire/codec.js';
import { decodeWatchMessage } from '../../transport/wire/watch-responses.js';
import { replace } from '../model/replace.js';
import { createHistory } from './checks/history.js';
import { judgeWatched } from './checks/watch-check.js';
import { clients } from './engine/client-api.js';
import { startClients } from './engine/clients.js';
import { askService } from './engine/sessions.js';
import { request_window } from './engine/small-limits.js';
import { fairWeather } from './faults/network.js';

function script(name: string, play: (stage: Stage, link: MemoryLink) => Promise<void>): void {
  test(name, async () => {
    const failure = await playCluster(1, undefined, async (stage) => {
      const { members, network, switchboard, world } = stage.cluster;
      await stage.level(members);
      // Messages arrive in order.
      network.weather = { ...fairWeather, jitter_ms: 0 };
      await play(stage, new MemoryLink(switchboard, createIncarnation(world).clock, clients));
    });
    assert.equal(failure?.message, undefined);
  });
}

function clientOn(stage: Stage, link: ClientLink): Promise<Client> {
  const { world } = stage.cluster;
  const options = { clusterName: 'simulated', random: world.chance.fork(), clock: createIncarnation(world).clock };
  return stage.done(clientOver(options, () => Promise.resolve(link)));
}

/** Returns a check that the watcher, which begins after revision `after`, gets each later event once. */
function follow(stage: Stage, watcher: Watcher, after: number): () => Promise<void> {
  const { truth } = stage.cluster;
  const responses: WatchResponse[] = [];
  watcher.on('response', (response) => responses.push(response));
  watcher.on('error', (error) => stage.cluster.fail(error));
  return async () => {
    await stage.until('a watcher receives everything', () => watcher.revision >= truth.state.revision);
    judgeWatched(truth, { after, responses, upTo: () => watcher.revision });
  };
}

script('[safety] a watcher whose opening arrives twice gets no event twice', async (stage, link) => {
  // The messages of the stream, and those of the second one that the late copy of its opening makes.
  const [own, other]: [LinkMessage[], LinkMessage[]] = [[], []];
  const keepIn = (kept: LinkMessage[]) => (message: LinkMessage) => {
    if (!message.headers.has(headerNames.mark)) kept.push(message);
  };
  let first: Parameters<ClientLink['stream']> | undefined;
  const stream: ClientLink['stream'] = (...opening) => {
    if (first !== undefined) return link.stream(...opening);
    const [subject, body, headers, handlers] = (first = opening);
    return link.stream(subject, body, headers, { ...handlers, message: keepIn(own) });
  };
  const client = await clientOn(stage, replace<ClientLink>(link, { stream }));
  const after = stage.cluster.truth.state.revision;
  const judge = follow(stage, client.watch('', { prefix: true, startRevision: after + 1 }), after);
  await stage.until('the stream is open', () => own.length === 1);
  for (const key of ['a', 'b']) {
    const sent = own.length;
    await stage.done(client.kv.put(key, 'once'));
    await stage.until('the stream has sent the event', () => own.length > sent);
  }
  await stage.pass(limits.commit_notice_ms + limits.tick_ms);
  assert.ok(first !== undefined);
  const [subject, body, headers, handlers] = first;
  link.stream(subject, body, headers, { ...handlers, message: keepIn(other) });
  await stage.until('both streams have sent the events', () => own.length === 3 && other.length === 2);

  // The others are lost, so that the numbers have no gap.
  const arriving = [own[0], other[1], own[2]] as LinkMessage[];
  const decoded = arriving.map((message) => decodeWatchMessage(message.body));
  const eventCounts = decoded.map(({ number, responses }) => [
    number,
    responses.flatMap(({ events }) => events).length,
  ]);
  assert.deepEqual(Object.fromEntries(eventCounts), { 1: 0, 2: 2, 3: 1 });
  for (const message of arriving) handlers.message(message);
  await stage.done(client.kv.put('c', 'afterwards'));
  await judge();
});

script("[safety] the refusal of a watcher's repeated request ends no other watcher", async (stage, link) => {
  let isRepeating = false;
  let refusals = 0;
  const repeating = replace<ClientLink>(link, {
    publish: (...request) => {
      if (isRepeating) link.publish(...request);
      isRepeating = false;
      return link.publish(...request);
    },
    stream: (subject, body, headers, handlers) =>
      link.stream(subject, body, headers, {
        ...handlers,
        message: (message) => {
          if (message.headers.has(headerNames.mark)) return handlers.message(message);
          refusals += decodeWatchMessage(message.body).responses.filter(({ canceled }) => canceled).length;
          handlers.message(message);
        },
      }),
  });
  const client = await clientOn(stage, repeating);
  const { header } = await stage.done(client.kv.put('a', 'before'));
  await stage.done(client.watch('a').created);
  // The refusal arrives while the second of these waits for its answer.
  isRepeating = true;
  const watchers = [1, 2].map(() => client.watch('', { prefix: true, startRevision: header.revision + 1 }));
  const judges = watchers.map((watcher) => follow(stage, watcher, header.revision));
  await stage.until('the repeated request is refused', () => refusals === 1);
  await stage.done(client.kv.put('a', 'after'));
  for (const judge of judges) await judge();
});

script('the model follows a contender that withdraws its key by comparing its lease', async (stage, link) => {
  const { truth } = stage.cluster;
  const client = await clientOn(stage, link);
  await stage.done(client.kv.put('lock/holder', ''));
  const { id } = await stage.done(client.lease.grant(60_000));
  const waiting = askService(link, 'lock.lock', { name: 'lock', lease: String(id) }, 500);
  await stage.until('the contender has a key', () => truth.state.keys.size === 2);
  await stage.done(waiting);
  await stage.level(stage.cluster.members);
  assert.deepEqual([...truth.state.keys.keys()], ['lock/holder']);
});

script('a simulated client gives up a request that is too old, and goes on', async (stage) => {
  const { world, clientNetwork, truth } = stage.cluster;
  const patient = { clients: 1, pause_ms: 100, timeout_ms: 400, deadline_ms: Infinity, ids: true, compactions: false };
  const { counts } = startClients(world, clientNetwork, createHistory(), patient);
  // Between two of its calls the log moves on by more than ids are remembered for.
  for (let calls = 0; counts.unknown === 0; calls = counts.called) {
    for (let n = 0; n <= request_window; n++) stage.put('a');
    await stage.until('the client makes its next call', () => counts.called > calls + 1);
  }
  assert.ok(truth.counts.expired > 0);
  const { answered } = counts;
  await stage.until('the client is answered again', () => counts.answered > answered + 10);
});

script('a member whose sweep has failed on a full disk still responds to requests', async (stage) => {
  const { members, truth } = stage.cluster;
  const leader = await stage.leader(members);
  const store = leader.kv as KvStore;
  for (const key of 'aaa') stage.put(key);
  await stage.level(members);
  stage.pending({ type: 'compact', revision: truth.state.revision });
  await stage.until('the compaction is flushed', () => store.flushed.compact_revision > 0);
  const sweep = store.compacted(store.flushed.compact_revision);
  leader.excused = true;
  leader.disk.full = true;
  await assert.rejects(stage.done(sweep), { code: 'ENOSPC' });
  const range = { ...defaultRange(fromText('a')), serializable: true };
  const requests: Request[] = [
    { op: 'kv.range', body: range },
    { op: 'watch.follow', body: { ranges: [range], cursor: null, wait_ms: 0, max_bytes: 10_000 } },
  ];
  const codes: string[] = [];
  const answer = (given: Answer): void => void codes.push(given.ok ? 'OK' : given.error.code);
  for (const request of requests) {
    leader.node?.request([{ request, principal: ANONYMOUS, id: null, timeout_ms: 2_000, term: null, answer }]);
  }
  await stage.pass(20);
  assert.deepEqual(codes, ['Internal', 'Internal']);
});
