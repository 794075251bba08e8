/** `replica list` and the inspector at a site without members. The test answers in place of the replicas. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect } from 'nats';
import { replicasSubject } from '../../../transport/subjects.js';
import { runCtl } from '../../cli/quoratectl/fake-cluster.js';
import { replicaStatus } from '../../doctor/replicas.js';
import { skip, startBrowser } from '../../process/support/browser.js';
import { startInspect } from '../../process/support/inspecting.js';
import { startNatsServer } from '../../process/support/nats-server.js';
import { takePicture } from '../pictures.js';

const server = await startNatsServer();
const nats = await connect({ servers: server.url });
after(() => nats.close().then(() => server.stop()));

const ship = replicaStatus({ name: 'ship', state: 'halted', prefixes: [], reason: '<img src=x>\u001b[2J\n/secret/' });
let answers = [replicaStatus(), ship];
nats.subscribe(replicasSubject('quorate'), {
  callback: (_, message) => answers.forEach((each) => message.respond(JSON.stringify(each))),
});
await nats.flush();

test('replica list needs no login, and prints what a replica says as text', async () => {
  const list = ['replica', 'list', '--servers', server.url, '--user', 'root:unused', '--command-timeout', '4s'];
  assert.deepEqual((await runCtl(list)).stdout.split('\n'), [
    'ship  halted     (all keys)  revision 7  heard 400 ms ago  <img src=x>\\x1b[2J\\x0a/secret/',
    'shop  following  /secret/    revision 7  heard 400 ms ago',
    '',
  ]);
  const { stdout, stderr } = await runCtl([...list, '--cluster-name', 'other', '-w', 'json']);
  assert.deepEqual([stdout, stderr], ['{"replicas":[]}\n', 'No replica of cluster "other" answers.\n']);
});

test('the page follows the state of each replica, keeps a silent one, and gets no prefix', { skip }, async (t) => {
  const inspecting = await startInspect({ clusterName: 'quorate', servers: [server.url] });
  t.after(() => inspecting.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  page.setDefaultTimeout(60_000);
  await page.goto(inspecting.url);
  const card = (name: string) => page.getByRole('article', { name: `Replica ${name}` });
  await card('shop').getByRole('img', { name: 'active: following' }).waitFor();
  await card('ship').getByRole('img', { name: 'active: halted' }).waitFor();

  const feed = await fetch(`${inspecting.url}/feed`, { headers: { 'Sec-Fetch-Site': 'same-origin' } });
  let sent = '';
  for await (const text of feed.body?.pipeThrough(new TextDecoderStream()) ?? [])
    if (/replica-halted.*\n/.test((sent += text))) break;
  assert.doesNotMatch(sent, /secret|<img/);

  answers = [replicaStatus({ state: 'cutOff' })];
  await card('shop').getByRole('img', { name: 'active: cutOff' }).waitFor();
  await card('ship').getByText('Last seen').waitFor();
  await takePicture(page, 'replicas.png');
});
