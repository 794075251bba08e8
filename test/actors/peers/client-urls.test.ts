/** How members gossip their client URLs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterTime } from '../../../actors/shared/services/cluster-time.js';
import { ClientUrls } from '../../../actors/peers/client-urls.js';
import { limits } from '../../../common/limits.js';
import type { Configuration, Epoch, MemberId } from '../../../common/raft-types.js';
import type { ClientAddresses, PeerTransport } from '../../../transport/ports/peers.js';
import { eagerClock, memberOf } from '../../store/kv-steps.js';
import { testPorts } from '../test-ports.js';

const members = [1n, 2n, 3n].map((id) => memberOf(id, `n${id}`));
const [one, two, three] = members.map(({ id }) => id) as [MemberId, MemberId, MemberId];
const all: Configuration = { voters: members, learners: [] };
const entry = (member: MemberId, epoch: number, ...urls: readonly string[]): ClientAddresses => ({
  member,
  epoch: epoch as Epoch,
  urls,
  format: 4,
});

/** n1 after its second boot, and the messages it sends. */
function begin() {
  const reported: { readonly to: readonly MemberId[]; readonly known: readonly ClientAddresses[] }[] = [];
  const peers: Pick<PeerTransport, 'sendClientUrls'> = {
    sendClientUrls: (to, known) => void reported.push({ to, known }),
  };
  const identity = { addresses: [], keepAddresses: () => Promise.resolve() };
  const addresses = new ClientUrls({
    ports: testPorts({ peers, identity, clock: eagerClock }),
    settings: { client_urls: ['http://one'], peer_urls: [] },
    self: { member: { id: one, name: 'n1' }, epoch: 2 as Epoch },
    configuration: all,
    time: new ClusterTime(eagerClock),
  });
  return {
    addresses,
    told: reported,
    shown: () => Object.fromEntries(addresses.reports().map(({ member, urls }) => [`n${member}`, urls])),
  };
}

test('a member shows its own URLs at once, and sends them when it sees a new leader', () => {
  const { addresses, told: reported, shown } = begin();
  assert.deepEqual(shown(), { n1: ['http://one'] });
  addresses.statusChanged(all, null);
  assert.deepEqual(reported, []);
  addresses.statusChanged(all, two);
  addresses.statusChanged(all, two);
  assert.deepEqual(reported, [{ to: [two, three], known: [entry(one, 2, 'http://one')] }]);
  addresses.statusChanged(all, null);
  addresses.statusChanged(all, two);
  assert.equal(reported.length, 2, 'after a time without one, others may have begun');
});

test('a member sends its URLs every few seconds, in case a message was lost', () => {
  const { addresses, told: reported } = begin();
  addresses.tick(limits.client_urls_interval_ms - 1);
  assert.equal(reported.length, 0);
  addresses.tick(limits.client_urls_interval_ms);
  assert.deepEqual(reported[0]?.to, [two, three]);
});

test('a starting member gets one response, so two that start together do not respond to each other for ever', () => {
  const { addresses, told: reported } = begin();
  addresses.receive(two, [entry(two, 1, 'http://two')]);
  assert.deepEqual(reported, [{ to: [two], known: [entry(one, 2, 'http://one'), entry(two, 1, 'http://two')] }]);
  addresses.receive(two, [entry(two, 1, 'http://two'), entry(one, 2, 'http://one')]);
  assert.equal(reported.length, 1);
});

test('the URLs of a later boot win, from any sender; those of an earlier one do not come back', () => {
  const { addresses, shown } = begin();
  addresses.receive(two, [entry(two, 1, 'http://two'), entry(three, 4, 'http://three')]);
  addresses.receive(three, [entry(three, 5), entry(two, 1, 'http://forged')]);
  assert.deepEqual(shown(), { n1: ['http://one'], n2: ['http://two'], n3: [] });
  addresses.receive(two, [entry(two, 1, 'http://two'), entry(three, 4, 'http://three')]);
  assert.deepEqual(shown(), { n1: ['http://one'], n2: ['http://two'], n3: [] });
});

test('URLs that a peer reports for this member, or for an unknown one, are ignored', () => {
  const { addresses, shown } = begin();
  addresses.receive(two, [entry(two, 1), entry(one, 9, 'http://other'), entry(7n as MemberId, 1, 'http://seven')]);
  assert.deepEqual(shown(), { n1: ['http://one'], n2: [] });
});

test('a member that was removed is forgotten', () => {
  const { addresses, told: reported, shown } = begin();
  addresses.receive(three, [entry(three, 1, 'http://three')]);
  addresses.statusChanged({ voters: members.slice(0, 2), learners: [] }, two);
  addresses.receive(two, [entry(two, 1, 'http://two')]);
  assert.deepEqual(shown(), { n1: ['http://one'], n2: ['http://two'] });
  assert.deepEqual(reported.at(-2)?.to, [two]);
});

test('a member that is alone sends nothing', () => {
  const { addresses, told: reported } = begin();
  addresses.statusChanged({ voters: members.slice(0, 1), learners: [] }, one);
  addresses.tick(limits.client_urls_interval_ms);
  assert.deepEqual(reported, []);
});
