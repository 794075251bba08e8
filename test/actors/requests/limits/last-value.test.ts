/** Of concurrent writes of one value, the last call's stays, although a rate limit makes the client repeat some. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, createElection, openConfig, openSession, type ResponseHeader } from '../../../../client/index.js';
import { start } from './limited-cluster.js';

const WRITERS: Readonly<Record<string, (client: Client) => Promise<(value: number) => Promise<ResponseHeader>>>> = {
  proclaim: async (client) => {
    const election = createElection(await openSession(client), '/t/election');
    await election.campaign('');
    return (value) => election.proclaim(String(value));
  },
  save: async (client) => {
    const config = await openConfig(client, '/t/config', Number, { initial: 0 });
    return (value) => config.save(value);
  },
};

for (const [name, open] of Object.entries(WRITERS)) {
  test(name, async (t) => {
    const { cluster, client, run, served } = await start(t, { '/t/': { 'writes-per-second': 2 } });
    const write = await run(open(client));
    const revisions: number[] = [];
    const count = await served(60, async (n) => {
      await new Promise<void>((resolve) => cluster.scheduler.world.after(20 * n, resolve));
      revisions[n] = (await write(n)).revision;
    });
    assert.equal(count, 60);
    assert.deepEqual(
      revisions,
      revisions.toSorted((a, b) => a - b),
    );
  });
}
