/** The member list names every member's client URLs, at every member: etcd clients find their endpoints there. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freeUrls } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { flagsFor, outputOf, quoratectl } from '../../support/programs.js';
import { eventually } from '../../support/until.js';

const names = ['n1', 'n2', 'n3'];
const urlsByName = new Map<string, readonly string[]>();

const urls = await freeUrls(4);
for (const [index, name] of names.entries()) urlsByName.set(name, urls.slice(index, index + 1));
const spare = urls[3] ?? '';
const flags = (name: string): Record<string, string> => {
  const text = (urlsByName.get(name) ?? []).join(',');
  return text === '' ? {} : { 'listen-client-urls': text };
};
const cluster = await withCluster({ flags });
const client = await cluster.connect();

const expected = () => Object.fromEntries(urlsByName);
async function listAt(member: string): Promise<unknown> {
  const { members } = await client.cluster.memberList({ linearizable: false, member });
  return Object.fromEntries(members.map(({ name, clientUrls }) => [name, clientUrls]));
}

async function shownAt(members: readonly string[]): Promise<void> {
  for (const member of members) {
    await eventually(`${member} lists all URLs`, async () => assert.deepEqual(await listAt(member), expected()));
  }
}

test('every member shows the client URLs of all', async () => {
  await shownAt(names);
  const reported = await outputOf(quoratectl([...flagsFor(cluster), 'member', 'list', '-w', 'json']));
  const { members } = JSON.parse(reported) as { members: readonly { name: string; clientURLs: readonly string[] }[] };
  assert.deepEqual(Object.fromEntries(members.map(({ name, clientURLs }) => [name, clientURLs])), expected());
});

test('a member that is down keeps its URLs, and one that begins meanwhile learns of them', async () => {
  await cluster.kill('n2');
  await shownAt(['n1', 'n3']);
  const leader = (await client.maintenance.status('n1')).role === 'leader' ? 'n1' : 'n3';
  const follower = leader === 'n1' ? 'n3' : 'n1';
  await cluster.kill(follower, 'SIGTERM');
  await cluster.start(follower);
  await shownAt([follower, leader]);
});

test('it keeps them when all others restart together, although the file of one is damaged', async () => {
  await Promise.all(['n1', 'n3'].map((name) => cluster.kill(name, 'SIGTERM')));
  writeFileSync(join(cluster.dataDirectory('n3'), 'members.json'), '[{"member": 7');
  await Promise.all(['n1', 'n3'].map((name) => cluster.start(name)));
  await shownAt(['n1', 'n3']);
});

test('a member that restarts with another URL is shown with it everywhere', async () => {
  urlsByName.set('n2', [spare]);
  await cluster.start('n2');
  await shownAt(names);
});

test('a member that restarts without a URL is shown without', async () => {
  await cluster.kill('n2');
  urlsByName.set('n2', []);
  await cluster.start('n2');
  await shownAt(names);
});
