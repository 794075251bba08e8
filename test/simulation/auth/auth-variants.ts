/** The safety rules of users and roles, each broken once, with the check that must catch it. */
import type { EventObject } from 'xstate';
import type { RequestsMessage } from '../../../actors/shared/messages/requests.js';
import type { WatchHubMessage } from '../../../actors/shared/messages/watch-hub.js';
import type { Author } from '../../../common/operations/commands.js';
import { MEMBER } from '../../../common/api/principal.js';
import { mayReadAll, single } from '../../../common/auth/key-rules.js';
import { deny } from '../../../common/auth/rights.js';
import { decodeCommand, encodeCommand } from '../../../common/formats/codec.js';
import { type Entry } from '../../../common/raft-types.js';
import type { EngineWrite } from '../../../store/engine/ports.js';
import type { KvStore } from '../../../store/ports.js';
import { authPrefix } from '../../../store/rows/keys.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import { withEngine } from '../../store/engine/with-engine.js';
import { replace } from '../../model/replace.js';
import type { ClusterTwist } from '../engine/cluster.js';
import { seeing, withPort } from '../variants/broken-members.js';
import type { ClusterVariant } from '../variants/cluster-variants.js';
import * as scripts from './rule-scripts.js';
import { withPorts } from './scene.js';

/** Changes the messages to one actor, with a view of the member's store. */
const rewriting =
  <Message extends EventObject>(actor: string, change: (message: Message, kv: KvStore) => Message): ClusterTwist =>
  () => {
    let kv: KvStore;
    return {
      ports: (ports) => ({ ...ports, kv: (kv = ports.kv) }),
      rewriteMessage: (to, message) => [to === actor ? change(message as Message, kv) : message],
    };
  };

const onArrival = (change: (pending: PendingRequest, kv: KvStore) => PendingRequest): ClusterTwist =>
  rewriting<RequestsMessage>('requests', (message, kv) =>
    message.type === 'arrived' ? { ...message, requests: message.requests.map((each) => change(each, kv)) } : message,
  );

/** These requests are never checked again. */
const trusting = (isTrusted: (pending: PendingRequest, kv: KvStore) => boolean): ClusterTwist =>
  onArrival((pending, kv) => (isTrusted(pending, kv) ? { ...pending, principal: MEMBER } : pending));

const checkedOnArrival = trusting(
  ({ request, principal }, kv) =>
    request.op === 'kv.put' &&
    deny(kv, principal, (key, { has }) => has('write', key), single(request.body.key)) === null,
);

const withCurrentPassword = onArrival((pending, kv) => {
  const { principal } = pending;
  if (principal.type !== 'user') return pending;
  const { password_revision } = kv.auth.users.get(principal.name) ?? principal;
  return { ...pending, principal: { ...principal, password_revision } };
});

const watchersCheckedOnce = rewriting<WatchHubMessage>('watchHub', (message, kv) => {
  if (message.type !== 'opened' || deny(kv, message.principal, mayReadAll, message.opening.create)) return message;
  return { ...message, principal: MEMBER };
});

/** A repeated id counts as a request of the user who sent it first. */
const digestWithoutUser = withPorts(undefined, ({ kv }) => {
  const senders = new Map<string, Author | undefined>();
  const asFirstSender = (entry: Entry): Entry => {
    if (entry.kind !== 'command') return entry;
    const command = decodeCommand(entry.data);
    if (command.request === null || command.principal === undefined) return entry;
    const id = `${command.request.client.toHex()} ${command.request.number}`;
    if (!senders.has(id)) senders.set(id, command.principal);
    return { ...entry, data: encodeCommand({ ...command, principal: senders.get(id) }) };
  };
  return { kv: replace(kv, { apply: (entries) => kv.apply(entries.map(asFirstSender)) }) };
});

const isOfAuth = ({ key }: EngineWrite): boolean => key[0] === authPrefix.charCodeAt(0);

const snapshotWithoutAuth: ClusterTwist = () => ({
  engines: (engines, of) => {
    if (of === 'state') return engines;
    const kept = (writes: unknown) => (writes as EngineWrite[]).filter((write) => !isOfAuth(write));
    return withEngine(engines, (engine) =>
      replace(engine, { write: (writes, sync) => engine.write(kept(writes), sync) }),
    );
  },
});

const withoutFormatGate = rewriting<RequestsMessage>('requests', (message) =>
  message.type === 'membersReported'
    ? { ...message, reports: message.reports.map((report) => ({ ...report, format: 3 })) }
    : message,
);

type AuthVariant = Pick<ClusterVariant, 'name' | 'breaks' | 'twist' | 'play' | 'focus' | 'check'>;

const variants: readonly AuthVariant[] = [
  {
    name: 'rights of a write checked on arrival',
    breaks: 'a write that was allowed at admission is applied without a check',
    twist: checkedOnArrival,
    focus: 'accounts',
    check: 'nothing succeeds without its right',
  },
  {
    name: 'read before the check of rights',
    breaks: 'a single key is served to everybody',
    twist: trusting(({ request }) => request.op === 'kv.range' && request.body.range_end.length === 0),
    focus: 'accounts',
    check: 'nothing succeeds without its right',
  },
  {
    name: 'watcher outlives its right',
    breaks: "a watcher's right is checked only when it is created",
    twist: watchersCheckedOnce,
    focus: 'accounts',
    check: 'no event is delivered without its right',
  },
  {
    name: 'token outlives its password',
    breaks: "a token counts as one of its user's current password",
    twist: withCurrentPassword,
    focus: 'accounts',
    check: 'nothing succeeds without its right',
  },
  {
    name: 'token judged by an older state',
    breaks: "a member does not wait for the index of a token's login",
    twist: onArrival(({ principal, ...pending }) => ({
      ...pending,
      principal: principal.type === 'user' ? { ...principal, index: 0 } : principal,
    })),
    focus: 'accounts',
    check: 'nothing is refused to who has the right',
  },
  {
    name: "user left out of a request's digest",
    breaks: "who repeats another user's request id gets the recorded result",
    twist: digestWithoutUser,
    play: scripts.playBorrowedId,
    check: 'a decision on a lease or on rights is what the model says',
  },
  {
    name: 'users left out of a snapshot',
    breaks: 'a received snapshot has no users and roles',
    twist: snapshotWithoutAuth,
    play: scripts.playSnapshot,
    check: 'a member that was filled from a snapshot checks rights',
  },
  {
    name: 'users left out of the hash check',
    breaks: 'members compare only their keys',
    twist: withPort('peers', (peers) => ({ sendHash: (to, { auth: _auth, ...keys }) => peers.sendHash(to, keys) })),
    play: scripts.playDivergedRoles('one'),
    check: 'a member whose roles differ has its state replaced',
  },
  {
    name: 'learner serves before its admission is applied',
    breaks: 'a new member answers from a state in which auth is still off',
    twist: withPorts(undefined, ({ kv }) => ({ kv: replace(kv, { hasAdmitted: () => true }) })),
    play: scripts.playEarlyRead,
    check: 'a new member serves no keys before it has applied its admission',
  },
  {
    name: 'auth write beside an older member',
    breaks: 'a report of log format 2 is enough for the first auth write',
    twist: withoutFormatGate,
    play: scripts.playOldMember,
    check: 'the first auth write waits for every member',
  },
  {
    name: 'older node joins at a new leader',
    breaks: 'a leader lets a node of log format 2 join before it has applied the entries of earlier terms',
    twist: seeing(({ formatNeeded }) => ({ formatNeeded: formatNeeded ?? 2 })),
    play: scripts.playOldJoiner,
    check: 'after the first auth write no older node joins',
  },
];

export const authVariants = variants.map((variant) => ({ ...variant, level: 'cluster', seeds: 3 }) as const);
