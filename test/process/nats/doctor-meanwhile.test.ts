/** The NATS server of `doctor` fails during an examination, or seems to. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { examineAcrossServers } from '../../../doctor/across-servers.js';
import { examine } from '../../../doctor/examine.js';
import { diagnose } from '../../../doctor/rules/diagnose.js';
import { realClock } from '../../../server/system/clock.js';
import { connectLink } from '../../../transport/nats/link.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { kindsOf } from '../../cli/doctor/doctor.js';
import { startNatsCluster } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const nats = await startNatsCluster(3);
const [first = '', second = '', third = ''] = nats.urls;
const cluster = await withCluster({ servers: [first], nodes: 1 });
after(() => nats.stop());
// A request that is lost with the server is awaited until the timeout.
const options = { cluster: cluster.clusterName, servers: third, timeout_ms: 15_000 };

/** A link to the third server, which sends its reads only after `release`, so that an examination lasts until then. */
async function linkHoldingReads(t: TestContext) {
  const link: ClientLink = await connectLink({ servers: [third] }, realClock);
  t.after(() => link.close());
  const released = Promise.withResolvers<void>();
  const memberFound = Promise.withResolvers<void>();
  const stream = link.stream.bind(link);
  link.stream = (subject, ...request) => {
    if (subject.endsWith('.cluster.list')) memberFound.resolve();
    if (!subject.endsWith('.kv.range')) return stream(subject, ...request);
    const sending = released.promise.then(() => stream(subject, ...request));
    return { close: () => void sending.then((sent) => sent.close()) };
  };
  return { link, release: released.resolve, memberFound: memberFound.promise };
}

/** Resolves when the link has tried to visit another server, and has found none left. */
function endOfVisits(link: ClientLink): Promise<void> {
  const ended = Promise.withResolvers<void>();
  const visit = (link as Required<ClientLink>).visit.bind(link);
  link.visit = (visited) => {
    const visiting = visit(visited);
    visiting.catch(() => ended.resolve());
    return visiting;
  };
  return ended.promise;
}

test('a lost connection does not make one server of several pass for the only one', async (t) => {
  const { link, release, memberFound } = await linkHoldingReads(t);
  const examining = examine(link, options);
  await memberFound;
  await link.close();
  release();
  assert.match(diagnose(await examining).verdict, /is unavailable through n1/);
});

test('a server that loses its routes after the comparisons is named, and the cluster is not down', async (t) => {
  const { link, release } = await linkHoldingReads(t);
  const compared = endOfVisits(link);
  const examining = examineAcrossServers(link, options);
  await compared;
  await nats.whileCutOff(2, async () => {
    release();
    const diagnosis = diagnose(await examining);
    assert.equal(diagnosis.health, 'warning', diagnosis.verdict);
    assert.deepEqual(kindsOf(diagnosis), ['cut-off-server']);
  });
});

test('what was seen is kept if no other server reaches the cluster either', async (t) => {
  const { link, release, memberFound } = await linkHoldingReads(t);
  const compared = endOfVisits(link);
  const examining = examineAcrossServers(link, options);
  await Promise.all([compared, memberFound]);
  await cluster.kill('n1');
  release();
  const { verdict } = diagnose(await examining);
  await cluster.start('n1');
  assert.match(verdict, /is unavailable through n1/);
});

test('a server that exits after the comparisons does not make the cluster down', async (t) => {
  const { link, release } = await linkHoldingReads(t);
  const compared = endOfVisits(link);
  const examining = examineAcrossServers(link, options);
  await compared;
  await nats.servers[2]?.stop();
  release();
  const { health, verdict } = diagnose(await examining);
  assert.notEqual(health, 'down', verdict);
});

test('a silent member is awaited as a busy one only once, although the server exits', async (t) => {
  const link: ClientLink = await connectLink({ servers: [second] }, realClock);
  t.after(() => link.close());
  await cluster.kill('n1', 'SIGSTOP');
  t.after(() => cluster.kill('n1', 'SIGCONT'));
  let surveys = 0;
  const seemsBusy = Promise.withResolvers<void>();
  const stream = link.stream.bind(link);
  link.stream = (subject, ...request) => {
    // Each survey probes this subject once.
    if (subject.endsWith('.batch')) surveys++;
    if (surveys === 2) seemsBusy.resolve();
    return stream(subject, ...request);
  };
  const examining = examineAcrossServers(link, { ...options, timeout_ms: 2_000, busy_ms: 2_000, probes: true });
  await Promise.race([seemsBusy.promise, examining]);
  await nats.servers[1]?.stop();
  assert.equal(diagnose(await examining).health, 'down');
  assert.ok(surveys <= 3, `${surveys} surveys`);
});
