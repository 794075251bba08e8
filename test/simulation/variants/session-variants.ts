/** Broken variants of leases and watches, caught through the responses that clients receive. */
import type { Revision, Term } from '../../../common/raft-types.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import type { InternalProposal } from '../../../actors/shared/messages/proposals.js';
import type { WatchHubMessage } from '../../../actors/shared/messages/watch-hub.js';
import type { RequestsMessage } from '../../../actors/shared/messages/requests.js';
import type { AppliedChanges, KvStore } from '../../../store/ports.js';
import type { ClusterTwist, IncarnationTwist } from '../engine/cluster.js';
import type { ClusterVariant } from './cluster-variants.js';
import { playLeaderReturns, playRenewalAfterPause } from './scripted-leases.js';
import { playSwitched } from './scripted-watches.js';
import { replace } from '../../model/replace.js';

export const withKv = (change: (kv: KvStore) => Partial<KvStore>): IncarnationTwist => ({
  ports: (ports) => ({ ...ports, kv: replace(ports.kv, change(ports.kv)) }),
});

/** Changes what the watch hub is told of each applied batch. */
const withChanges = (change: (changes: AppliedChanges) => AppliedChanges): IncarnationTwist => ({
  rewriteMessage: (to, message) => {
    const typed = message as WatchHubMessage;
    return [to === 'watchHub' && typed.type === 'applied' ? { ...typed, changes: change(typed.changes) } : message];
  },
});

/** Watchers get only the first event of a batch's last revision, and the others with the next write. */
function splitRevisions(): IncarnationTwist {
  let held: AppliedChanges['events'][number]['events'] = [];
  return withChanges((changes) => {
    const events = changes.events.map((each) => {
      const all = [...held, ...each.events];
      held = each === changes.events.at(-1) ? each.events.slice(1) : [];
      return { ...each, events: all.slice(0, all.length - held.length) };
    });
    return { ...changes, events };
  });
}

/** Its watches take a replaced state for one more write, in which nothing was for anybody. */
function notifiedOfSnapshots(): IncarnationTwist {
  let received = Infinity;
  return withChanges((changes) => {
    const before = received;
    received = changes.revision;
    if (changes.events.length > 0 || received <= before) return changes;
    const events = [before + 1, received].map((revision) => ({ revision: revision as Revision, events: [] }));
    return { ...changes, events };
  });
}

/** Revocations wait for the next term in which this node leads, and are proposed in its name. */
function revokeInAnotherTerm(): IncarnationTwist {
  let held: InternalProposal[] = [];
  let term: Term | null = null;
  return {
    rewriteMessage: (to, message) => {
      if (to !== 'requests') return [message];
      const typed = message as RequestsMessage;
      if (typed.type === 'startServing') {
        term = typed.term;
        const proposals = held.map((proposal) => ({ ...proposal, term: term as Term }));
        held = [];
        return proposals.length === 0 ? [message] : [message, { type: 'propose', proposals }];
      }
      if (typed.type !== 'propose') return [message];
      const { proposals } = typed;
      const revokes = proposals.filter(({ operation }) => operation.type === 'lease.revoke' && operation.expired);
      held.push(...revokes);
      const rest = proposals.filter((proposal) => !revokes.includes(proposal));
      return rest.length === 0 ? [] : [{ type: 'propose', proposals: rest }];
    },
  };
}

export const dropped =
  (address: string, message: string): ClusterTwist =>
  () => ({ rewriteMessage: (to, given) => (to === address && given.type === message ? [] : [given]) });

const busy = { clients: 5, pause_ms: 30, timeout_ms: 400, deadline_ms: 3000, ids: true } as const;

export const sessionVariants: readonly ClusterVariant[] = [
  {
    level: 'cluster',
    name: 'event dropped between catching up and live',
    breaks: 'what a watcher reads to catch up lacks its last revision',
    check: 'a watcher sees every revision, each once and in order',
    twist: () =>
      withKv((kv) => ({
        history: async (request) => {
          const history = await kv.history(request);
          return { ...history, revisions: history.revisions.slice(0, -1) };
        },
      })),
    seeds: 12,
    kinds: ['crash', 'partition'],
    clients: busy,
    sessions: 2,
  },
  {
    level: 'cluster',
    name: 'revision split in two',
    breaks: 'watchers are sent half of a revision with one write, and the rest with the next',
    check: 'a watcher sees a revision whole, and as it was',
    twist: splitRevisions,
    seeds: 6,
    clients: busy,
    sessions: 2,
  },
  {
    level: 'cluster',
    name: 'watcher stays live over a snapshot',
    breaks: "a member's watches take the state that a snapshot brought for one more write, with nothing in it",
    check: 'a watcher sees every revision, each once and in order',
    twist: notifiedOfSnapshots,
    seeds: 3,
    play: playSwitched,
  },
  {
    level: 'cluster',
    name: 'lease expired by a deposed leader',
    breaks: 'a re-elected leader counts leases on from where it was deposed',
    check: 'a lease is not over before its time',
    twist: dropped('leaseTicker', 'stopServing'),
    seeds: 3,
    play: playLeaderReturns,
  },
  {
    level: 'cluster',
    name: 'keepalive answered by a paused leader',
    breaks: 'a leader renews without asking whether it still leads',
    check: 'a lease that is over is not renewed',
    twist: () => ({
      machine: raftChart.provide({ guards: { leadershipConfirmed: ({ context }) => context.readRound !== null } }),
    }),
    seeds: 3,
    play: playRenewalAfterPause,
  },
  {
    level: 'cluster',
    name: 'lease shortened by a leader change',
    breaks: 'a new leader takes a quarter of the TTL for what remains',
    check: 'a lease is not over before its time',
    twist: () =>
      withKv((kv) => ({
        get leases() {
          const { leases } = kv;
          const all = (): Iterable<never> =>
            Array.from(leases.all(), (lease) => ({ ...lease, remaining_ms: lease.ttl_ms / 4 })) as never;
          return replace(leases, { all });
        },
      })),
    seeds: 12,
    kinds: ['crash', 'partition'],
    sessions: 2,
  },
  {
    level: 'cluster',
    name: 'revoke decided in one term accepted in another',
    breaks: 'a revocation waits for the next term in which its node leads, and is proposed in its name',
    check: 'leases end once nobody renews them, and watchers see everything',
    twist: revokeInAnotherTerm,
    seeds: 40,
    kinds: ['partition', 'pause'],
    sessions: 2,
  },
];
