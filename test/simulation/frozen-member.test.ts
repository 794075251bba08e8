/**
 * What a frozen member costs each request that NATS may give to any member, in virtual time. The simulation takes
 * the members in turn, and NATS draws them at random. So here the frozen member gets a request several times in a row.
 */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient, openConnection } from '../../client/client.js';
import type { Connection } from '../../client/connection/connection.js';
import { destinationOf } from '../../client/connection/destination.js';
import type { Client } from '../../client/index.js';
import { fromText } from '../../common/base/bytes.js';
import { allDeclarations, type Request } from '../../common/operations/registry.js';
import { createIncarnation } from '../../test-kit/testing/simulated/incarnation.js';
import { MemoryLink } from '../../transport/memory/link.js';
import type { MemoryRequest } from '../../transport/memory/network.js';
import { headerNames } from '../../transport/wire/codec.js';
import { enableAuth, passwordOf } from './auth/scene.js';
import { clients } from './engine/client-api.js';
import type { ClusterMember } from './engine/cluster.js';
import { type Scene, scripted } from './members/scene.js';

const UNLUCKY_DRAWS = 5;
const DEFAULT_TIMEOUT_MS = 5_000;

interface Caller {
  readonly connection: Connection;
  readonly client: Client;
}

interface Row {
  /** The subject, without the cluster's name. */
  readonly endpoint: string;
  readonly call: (caller: Caller) => Promise<unknown>;
  /** The client's NATS login lacks these subjects. */
  readonly lacks?: RegExp;
  /** The bound for a call that has no timeout. */
  readonly within_ms?: number;
}

const rowOf = (request: Request): Row => ({
  endpoint: request.op,
  call: ({ connection }) => connection.request(request, false, destinationOf(request), undefined, () => undefined),
});

const ranges = [{ key: fromText('key'), range_end: fromText('') }];
const LOGIN = rowOf({ op: 'auth.authenticate', body: { name: 'root', password: passwordOf('root') } });

const ROWS: readonly Row[] = [
  LOGIN,
  rowOf({ op: 'auth.renew', body: {} }),
  rowOf({ op: 'cluster.list', body: { linearizable: true } }),
  rowOf({ op: 'lease.list', body: {} }),
  rowOf({ op: 'maintenance.status', body: {} }),
  rowOf({ op: 'maintenance.hashkv', body: { revision: 0 } }),
  rowOf({ op: 'snapshot.begin', body: { serializable: true } }),
  rowOf({ op: 'watch.history', body: { ranges, start_revision: 1, prev_kv: false, limit: 1 } }),
  { endpoint: 'batch.read', call: ({ client }) => client.kv.get('key', { serializable: true }), lacks: /\.list$/ },
  { endpoint: 'watch.create', call: ({ client }) => client.watch('key').created, lacks: /\.list$/, within_ms: 8_000 },
];

/** The operations that get no quick further draw, and why. */
const EXEMPT = {
  'maintenance.defragment': 'copies would occupy all members at once',
  'watch.follow': 'a long poll is late on purpose',
  'snapshot.read': 'it names the member that has begun the snapshot',
  'snapshot.end': 'it names the member that has begun the snapshot',
};

test('each operation that any member serves has a row', () => {
  const known = [...ROWS.map(({ endpoint }) => endpoint), ...Object.keys(EXEMPT)];
  const missing = allDeclarations.filter(({ name, servedBy }) => servedBy === 'member' && !known.includes(name));
  assert.deepEqual(missing, []);
});

async function connectRoot(s: Scene): Promise<Caller> {
  const { world, switchboard } = s.cluster;
  const { clock } = createIncarnation(world);
  const link = new MemoryLink(switchboard, clock, clients);
  const login = { username: 'root', userPassword: passwordOf('root') };
  const options = { link, clusterName: 'simulated', clock, random: world.chance.fork(), ...login };
  const connection = await s.done(openConnection(options, () => Promise.resolve(link)));
  return { connection, client: createClient(connection) };
}

/** `isLost` sees each request of a client, and says whether it gets no response. */
function intercept({ cluster: { switchboard } }: Scene, isLost: (request: MemoryRequest) => boolean): void {
  const send = switchboard.request.bind(switchboard);
  switchboard.request = (from, request) => isLost(request) || send(from, request);
}

/** A probe asks for nothing, or only for a header. */
const isCall = ({ subject, headers }: MemoryRequest, { endpoint }: Row): boolean =>
  subject === `simulated.${endpoint}` && headers.has(headerNames.pieces);

const freeze = ({ incarnation }: ClusterMember): void => incarnation?.pause();

function script(name: string, play: (s: Scene, caller: Caller) => Promise<void>): void {
  test(name, async () => {
    const failure = await scripted(async (s) => {
      await enableAuth(s);
      await s.level(s.cluster.members);
      await play(s, await connectRoot(s));
    })(1);
    assert.equal(failure?.message, undefined);
  });
}

for (const row of ROWS) {
  for (const [role, frozen] of Object.entries({ follower: 'one', leader: 'leader' } as const)) {
    script(`${row.endpoint} succeeds in time, although a frozen ${role} gets it again and again`, async (s, caller) => {
      let draws = 0;
      intercept(s, (request) => {
        if (!isCall(request, row)) return row.lacks?.test(request.subject) === true;
        draws++;
        return draws <= UNLUCKY_DRAWS;
      });
      freeze(s.first[frozen]);
      const began_ms = s.cluster.world.now_ms();
      await s.done(row.call(caller));
      const took_ms = s.cluster.world.now_ms() - began_ms;
      assert.ok(draws > UNLUCKY_DRAWS);
      assert.ok(took_ms < (row.within_ms ?? DEFAULT_TIMEOUT_MS), `${took_ms} ms`);
    });
  }
}

for (const [fault, stalls] of [
  ['all members stall', true],
  ['its member is only slow', false],
] as const) {
  script(`a login is not repeated early if ${fault}`, async (s, caller) => {
    let logins = 0;
    intercept(s, (request) => {
      if (isCall(request, LOGIN)) logins++;
      return isCall(request, LOGIN);
    });
    if (stalls) s.cluster.members.forEach(freeze);
    await assert.rejects(s.done(LOGIN.call(caller)), /timed out/);
    assert.equal(logins, 2);
  });
}

script(
  'a client that only watches has its history checked, although a frozen member gets the question',
  async (s, caller) => {
    await s.done(caller.client.watch('key').created);
    let questions = 0;
    intercept(s, ({ subject, headers }) => {
      if (!headers.has(headerNames.timeline)) return !subject.includes('.watch.');
      questions++;
      return questions <= UNLUCKY_DRAWS;
    });
    caller.connection.state.history.verify();
    await s.pass(DEFAULT_TIMEOUT_MS);
    assert.equal(questions, UNLUCKY_DRAWS + 1);
  },
);
