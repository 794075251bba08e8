/** The recipe of docs/access.md, block by block as it is printed, each of our tools in it, and its way back in. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'nats';
import { freePorts } from '../process/support/ports.js';
import { whatIsMissing } from '../interop/etcd-process.js';
import { blocksOf, openShells, root } from './guide-shell.js';

const [natsPort, etcdPort, pagePort, gatewayPort] = await freePorts(4);
const blocks = blocksOf('docs/access.md', { 4222: natsPort, 2379: etcdPort });

test('three services share a cluster', { skip: whatIsMissing(), timeout: 240_000 }, async (t) => {
  const { cwd, shell, inShell, start } = openShells(t);
  const [secrets = '', nats = '', up = '', users = '', stock = '', check = '', inspect = '', wayBack = ''] =
    blocks('sh');
  const asAdmin = (script: string) => inShell(`${users.match(/^export .*\n/gm)?.join('')}${script}`);
  const asBilling =
    'QUORATECTL_NATS_PASSWORD=$NATS_BILLING_PASSWORD quoratectl --nats-user billing --as-nats-user billing';
  const asOrders = `export QUORATECTL_NATS_USER=orders QUORATECTL_NATS_PASSWORD=$NATS_ORDERS_PASSWORD
    export QUORATECTL_INBOX_PREFIX=_INBOX.orders QUORATECTL_USER=orders QUORATECTL_PASSWORD=$ORDERS_PASSWORD`;
  const keys = '/billing/1\n\n/orders/1\n\n/stock/apples\n\n';

  await shell(secrets);
  writeFileSync(join(cwd, 'nats.conf'), blocks('conf')[0] ?? '');
  await start(nats, /Server is ready/);
  await start(`QUORATE_EVENT_FEED=true QUORATE_BCRYPT_COST=4 ${up}`, /^ready: /m);

  await t.test('the admin adds the users, and turns authentication on', async () => {
    const enabled = await inShell(users);
    assert.match(enabled.stdout, /Authentication Enabled\n$/);
    assert.equal(enabled.stderr, 'Users with the role root, who may do everything: root\n');
  });

  await t.test("each service writes its own keys, and is refused another's", async () => {
    assert.equal((await inShell(stock)).stdout, 'OK\nrefused\n');
    writeFileSync(join(cwd, 'services.mjs'), blocks('ts')[0] ?? '');
    const services = await inShell(`program=$(cat services.mjs); cd '${root}'; node --input-type=module -e "$program"`);
    assert.equal(services.stdout, 'etcdserver: permission denied\n');
    assert.equal((await asAdmin(check)).stdout, keys);
  });

  await t.test('a NATS login alone is enough for the user of the same name', async () => {
    const billing = await inShell(`${asBilling} --servers 127.0.0.1:${natsPort} get /billing/1`);
    assert.equal(billing.stdout, '/billing/1\npaid\n');
  });

  await t.test('quoratectl serves the admin and the teams', async () => {
    const admin = await asAdmin(`quoratectl doctor || [ $? = 1 ]; quoratectl endpoint health --cluster
      quoratectl member list; quoratectl snapshot save saved.db
      quorate restore saved.db --name n1 --initial-members n1 --data-dir restored --peer-key-file peer.key`);
    const orders = await asAdmin(`${asOrders}
      quoratectl doctor || [ $? = 1 ]; quoratectl log /orders/1; quoratectl lock /orders/lock true`);
    const byName = await inShell(`export QUORATECTL_SERVERS=127.0.0.1:${natsPort}
      ${asBilling} doctor || [ $? = 1 ]; ${asBilling} endpoint health; ${asBilling} lock /billing/lock true`);
    // The doctor quotes the member's log, which has the reads that were rightly refused above.
    const quoted = /^n1 logged .*/gm;
    for (const { stdout, stderr } of [admin, orders, byName])
      assert.doesNotMatch(stdout.replace(quoted, '') + stderr, /not allow|denied|denies some|is down|is unreachable/i);
  });

  await t.test("the admin's inspector hears the member", async () => {
    const { output } = await start(`${inspect.trim()} --port ${pagePort}`, /browse its keys/);
    const headers = { 'Sec-Fetch-Site': 'same-origin', 'X-Quorate-Token': /token=(\w+)/.exec(output)?.[1] ?? '' };
    const feed = await fetch(`http://127.0.0.1:${pagePort}/feed`, { headers });
    let heard = '';
    for await (const text of feed.body?.pipeThrough(new TextDecoderStream()) ?? [])
      if (/quorate\.standing|does not allow/.test((heard += text))) break;
    assert.match(heard, /quorate\.standing/);
  });

  await t.test('a gateway serves an etcd client', async () => {
    const flags = `--servers nats://127.0.0.1:${natsPort} --nats-user admin --inbox-prefix _INBOX.admin`;
    const gateway = `quorate gateway ${flags} --listen-client-urls http://127.0.0.1:${gatewayPort}`;
    await start(`QUORATE_NATS_PASSWORD=$NATS_ADMIN_PASSWORD ${gateway}`, /^ready: /m);
    assert.equal((await inShell(stock.replace(`:${etcdPort}`, `:${gatewayPort}`))).stdout, 'OK\nrefused\n');
  });

  await t.test('a team gets its own events, publishes none, and hears nothing of others', async (t) => {
    const as = async (user: string) => {
      const { stdout: pass } = await inShell(`printf %s $NATS_${user.toUpperCase()}_PASSWORD`);
      const connection = await connect({ servers: `127.0.0.1:${natsPort}`, user, pass });
      t.after(() => connection.close());
      return connection;
    };
    const [admin, orders, billing] = [await as('admin'), await as('orders'), await as('billing')];
    const seen: string[] = [];
    for (const subject of ['quorate.events.>', 'quorate.beat'])
      admin.subscribe(subject, { callback: (error, message) => void seen.push(error?.message ?? message.string()) });
    await admin.flush();
    const own = orders.subscribe('quorate.events.%.orders.>')[Symbol.asyncIterator]().next();
    for (const team of [orders, billing]) {
      for (const subject of ['quorate.events.%.stock.apples', 'quorate.beat']) team.publish(subject, 'false');
      for (const subject of ['_INBOX.*.>', '_INBOX.admin.>', 'quorate.batch', 'quorate.events.>', '_quorate.>'])
        await assert.rejects(team.subscribe(subject)[Symbol.asyncIterator]().next(), /Permissions Violation/);
    }
    await asAdmin(`quoratectl role add quorate:events; quoratectl role grant-permission quorate:events read / --prefix
      quoratectl put /orders/1 pears`);
    assert.equal((await own).done, false);
    await admin.flush();
    assert.ok(seen.some((text) => text.includes('pears')) && !seen.includes('false'));
  });

  await t.test("another key does not change root's password", async () => {
    await assert.rejects(
      asAdmin(
        `openssl rand -hex 32 > other.key; printf 'a\\na\\n' | quoratectl user passwd root --peer-key-file other.key`,
      ),
      /other.key is not the members' --peer-key-file/,
    );
  });

  await t.test("the peer key is the way back in when root's password is lost", async () => {
    // As an editor on Windows saves it.
    const key = join(cwd, 'peer.key');
    writeFileSync(key, `\uFEFF${readFileSync(key, 'utf8').trim()}\r\n`);
    const changed = await asAdmin(`printf 'new one\\nnew one\\n' | QUORATECTL_PASSWORD=lost ${wayBack}`);
    assert.match(changed.stdout, /Password updated\n$/);
    const saved = await asAdmin('quoratectl snapshot save rescued.db --serializable --peer-key-file peer.key');
    assert.match(saved.stdout, /Snapshot saved/);
    await assert.rejects(asAdmin(check), { code: 2, stderr: /authentication failed/ });
    assert.equal((await asAdmin(`QUORATECTL_PASSWORD='new one' ${check}`)).stdout, keys);
  });
});
