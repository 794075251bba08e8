/** Broken variants of whole nodes: one real part of the product replaced, and the whole cluster must show it. */
import { decodeCommand, encodeCommand } from '../../../common/formats/codec.js';
import { type Entry, type Epoch, type EventOf, index, memberId, type Term } from '../../../common/raft-types.js';
import { mayPreVote, mayVote } from '../../../machines/raft/election.js';
import { isLearner } from '../../../machines/raft/membership.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { step } from '../../../machines/raft/setup.js';
import { fetchSnapshot } from '../../../machines/raft/snapshots.js';
import {
  answerLocally,
  askAgainInNextTerm,
  finalRefusals,
  forgetRequests,
  holesAreTorn,
  installInTwoSteps,
  membershipOfState,
  splitBatches,
  stateFirst,
  unsynced,
  unsyncedLog,
  withRequest,
} from './broken-parts.js';
import { acknowledgeAtOnce, receiveUnderFewIds, relayUnderFewIds } from './broken-handlers.js';
import type { ClientSettings } from '../engine/clients.js';
import type { ClusterTwist, IncarnationTwist } from '../engine/cluster.js';
import {
  playEarlierIncarnation,
  playHole,
  playInstall,
  playKilledFlush,
  playLateAnswer,
  playLearner,
  playMembership,
  playOrphanedFetch,
  playReelection,
  playRefusals,
  playRepeated,
  playRepeatedAfterSnapshot,
  playOverwritten,
  playTwins,
  playWiped,
  type Script,
} from './scripted-variants.js';
import { replace } from '../../model/replace.js';
import type { FocusName } from '../users/focus.js';
import type { BrokenVariant } from './broken-variant.js';

export interface ClusterVariant extends BrokenVariant {
  readonly level: 'cluster';
  readonly twist: ClusterTwist;
  readonly kinds?: readonly string[];
  readonly clients?: Partial<ClientSettings>;
  /** How many of the product's own clients. */
  readonly sessions?: number;
  /** With users of the whole API, a replica and ambushes. */
  readonly users?: boolean;
  /** A run with this focus instead of a swarm. */
  readonly focus?: FocusName;
  /** A script instead of a swarm. */
  readonly play?: Script;
}

/** Many writes by few, and reads beside them. */
const busy = { clients: 8, pause_ms: 10, timeout_ms: 400, deadline_ms: 3000, ids: true } as const;

export const clusterVariants: readonly ClusterVariant[] = [
  {
    level: 'cluster',
    name: 'answer before fsync',
    breaks: 'the log says that a batch is durable when it is written, and syncs nothing',
    check: /^DamagedError: .* is damaged/,
    twist: () => ({ disk: unsyncedLog }),
    seeds: 12,
    kinds: ['crash', 'crashAll'],
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'messages do not wait for the write',
    breaks: 'what hangs on a write to the log leaves when the write is ordered',
    check: 'a term is durable before it is sent',
    twist: () => ({
      effects: (effect) => {
        if (effect.type !== 'persist') return [effect];
        const own = effect.messages.filter((message) => message.to === 'self');
        const others = effect.messages.filter((message) => message.to !== 'self');
        return [
          { ...effect, messages: own },
          { type: 'send', messages: others },
        ];
      },
    }),
    seeds: 3,
  },
  {
    level: 'cluster',
    name: 'vote lost at restart',
    breaks: 'the log comes back with the term but without the vote',
    check: 'a vote that was given is remembered',
    twist: () => ({
      ports: (ports) => ({
        ...ports,
        log: replace(ports.log, {
          open: async () => {
            const state = await ports.log.open();
            return { ...state, hardState: { ...state.hardState, votedFor: null } };
          },
        }),
      }),
    }),
    seeds: 12,
    kinds: ['crash', 'crashAll'],
  },
  {
    level: 'cluster',
    name: 'log trimmed past a synced state',
    breaks: 'the state is written without a sync, and raft is told that it is durable',
    check: 'the cluster makes progress once faults have stopped',
    twist: () => ({ engines: (engines, of) => (of === 'state' ? unsynced(engines) : engines) }),
    seeds: 12,
    kinds: ['crashAll'],
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'snapshot acknowledged before durable',
    breaks: 'a follower acknowledges a snapshot when it is offered, and then fetches it',
    check: 'entries are durable before they are acknowledged',
    twist: () => ({
      machine: raftChart.provide({
        actions: { fetchSnapshot: step<'installSnapshot'>((c, event) => acknowledgeAtOnce(c, event, fetchSnapshot)) },
      }),
    }),
    seeds: 30,
    kinds: ['partition', 'crash'],
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'request record missing after a snapshot',
    breaks: 'a received snapshot is stored without its request records',
    check: 'a decision is what the model says',
    twist: () => ({ engines: (engines, of) => (of === 'snapshots' ? forgetRequests(engines) : engines) }),
    seeds: 2,
    play: playRepeatedAfterSnapshot,
  },
  {
    level: 'cluster',
    name: 'expired retry applied',
    breaks: 'the store takes every request for one that was first sent just now',
    check: 'a request that came too late is refused, and no other',
    twist: () => ({
      ports: (ports) => ({
        ...ports,
        kv: withRequest(ports.kv, (id) => ({ ...id, since: Number.MAX_SAFE_INTEGER })),
      }),
    }),
    seeds: 12,
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'one replica with another limit',
    breaks: 'one of the members never takes a retry for expired',
    check: 'a request that came too late is refused, and no other',
    twist: (name) => ({
      ports: (ports) =>
        name !== 'n2'
          ? ports
          : { ...ports, kv: withRequest(ports.kv, (id) => ({ ...id, since: Number.MAX_SAFE_INTEGER })) },
    }),
    seeds: 12,
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'a retry is done again',
    breaks: 'request ids are not looked at',
    check: 'a request that came too late is refused, and no other',
    twist: () => ({ ports: (ports) => ({ ...ports, kv: withRequest(ports.kv, () => null) }) }),
    seeds: 12,
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'answer matched by index alone',
    breaks: 'a decided entry carries the term in which something was appended there, whatever its own',
    check: /^InvariantError: a command has a result/,
    twist: () => {
      const terms = new Map<number, Term>();
      return {
        effects: (effect) => {
          if (effect.type === 'confirmAppended') {
            effect.ids.forEach((_id, i) => terms.set(effect.first + i, effect.term));
          }
          return [effect];
        },
        ports: (ports) => ({
          ...ports,
          kv: replace(ports.kv, {
            apply: async (entries) =>
              (await ports.kv.apply(entries)).map((one) => ({ ...one, term: terms.get(one.index) ?? one.term })),
          }),
        }),
      };
    },
    seeds: 2,
    play: playOverwritten,
  },
  {
    level: 'cluster',
    name: 'read before applied',
    breaks: 'a read index is answered from whatever is applied',
    check: 'a read sees every write that was acknowledged before it',
    twist: () => ({
      effects: (effect) => [effect.type === 'answerRead' ? { ...effect, index: index(0) } : effect],
    }),
    seeds: 12,
    kinds: ['slowDisk', 'weather'],
    clients: busy,
  },
  {
    level: 'cluster',
    name: "serializable read older than this member's own answer",
    breaks: 'a local read is answered from the flushed state, whatever was answered before',
    check: 'a local read is not older than what the member has answered',
    twist: () => ({ ports: (ports) => ({ ...ports, clientApi: answerLocally(ports) }) }),
    seeds: 12,
    kinds: ['slowDisk'],
    clients: busy,
  },
  {
    level: 'cluster',
    name: 'apply out of order',
    breaks: 'a batch of committed entries is handed to the store from its end',
    check: /^InvariantError: entries are applied in order, none twice/,
    twist: () => ({
      effects: (effect) =>
        effect.type === 'apply' ? [{ ...effect, entries: [...effect.entries].reverse() }] : [effect],
    }),
    seeds: 5,
  },
  {
    level: 'cluster',
    name: 'one member decides another command',
    breaks: "one member's store sees another value than the log has",
    check: 'a decision is what the model says',
    twist: (name) => ({
      ports: (ports) =>
        name !== 'n1' ? ports : { ...ports, kv: replace(ports.kv, { apply: (all) => ports.kv.apply(all.map(twice)) }) },
    }),
    seeds: 5,
  },
  {
    level: 'cluster',
    name: 'answer to an earlier boot counted',
    breaks: 'the boot epoch is not raised: frames and read ids of all boots of a member look alike',
    check: 'a read sees every write that was acknowledged before it',
    twist: () => ({
      ports: (ports) => ({
        ...ports,
        identity: replace(ports.identity, {
          open: async (name, cluster_name) => ({
            ...(await ports.identity.open(name, cluster_name)),
            epoch: 1 as Epoch,
          }),
        }),
      }),
    }),
    seeds: 5,
    play: playEarlierIncarnation,
  },
  {
    level: 'cluster',
    name: 'read index id reused',
    breaks: 'a member asks its leader for read indexes under two ids, again and again',
    check: 'a read sees every write that was acknowledged before it',
    twist: () => ({
      machine: raftChart.provide({
        actions: {
          forwardRead: step<'clientRead'>(relayUnderFewIds),
          handleReadIndexResponse: step<'readIndexResponse'>(receiveUnderFewIds),
        },
      }),
    }),
    seeds: 5,
    play: playLateAnswer,
  },
  {
    level: 'cluster',
    name: 'applied index and data in different batches',
    breaks: 'the link with the applied index is written in a batch of its own, ahead of the data',
    check: 'equal applied indexes, equal states',
    twist: () => ({ engines: (engines, of) => (of === 'state' ? splitBatches(engines) : engines) }),
    seeds: 2,
    play: playKilledFlush,
  },
  {
    level: 'cluster',
    name: 'a hole in a reopened file accepted',
    breaks: 'a broken batch in the middle of the log is taken for its torn end',
    check: 'leader completeness',
    twist: () => ({ disk: holesAreTorn }),
    seeds: 3,
    play: playHole,
  },
  {
    level: 'cluster',
    name: 'snapshot installed in two steps',
    breaks: "one record makes the received state current, the next one moves the log's start",
    check: /^DamagedError: .* the log has lost entries that were synced/,
    twist: () => ({ ports: (ports) => ({ ...ports, log: installInTwoSteps(ports.log) }) }),
    seeds: 5,
    play: playInstall,
  },
  {
    level: 'cluster',
    name: 'wiped member votes',
    breaks: 'the identity of a new directory follows from its name, so that an emptied one is the member it was',
    check: 'leader completeness',
    twist: nameIsIdentity,
    seeds: 3,
    play: playWiped,
  },
  {
    level: 'cluster',
    name: 'two processes of one name counted',
    breaks: 'the identity of a new directory follows from its name, so that two processes of one name are one member',
    check: 'one vote a term',
    twist: nameIsIdentity,
    seeds: 3,
    play: playTwins,
  },
  {
    level: 'cluster',
    name: 'learner refuses to vote',
    breaks: 'a learner gives nobody its vote, though it may have been promoted already',
    check: 'a promoted member gives its vote before it has learned of it',
    twist: () => ({
      machine: raftChart.provide({
        guards: {
          mayVote: ({ context, event }) =>
            !isLearner(context, context.self) && mayVote(context, event as EventOf<'requestVote'>),
        },
      }),
    }),
    seeds: 3,
    play: playLearner,
  },
  {
    level: 'cluster',
    name: 'no vote while a snapshot is fetched',
    breaks: 'a member that fetches a snapshot gives nobody its vote before it has it or gives up',
    check: 'an election takes no longer while a member fetches a snapshot',
    twist: () => ({
      machine: raftChart.provide({
        guards: {
          mayPreVote: ({ context, event }) =>
            context.incomingSnapshot === null && mayPreVote(context, event as EventOf<'preVote'>),
        },
      }),
    }),
    seeds: 3,
    play: playOrphanedFetch,
  },
  {
    level: 'cluster',
    name: 'membership from the state database at restart',
    breaks: 'a node starts with the membership that its state has, not with the later one in its log',
    check: 'leader completeness',
    twist: () => ({ ports: membershipOfState }),
    seeds: 3,
    play: playMembership,
  },
  {
    level: 'cluster',
    name: "a deposed leader's refusal taken as final",
    breaks: 'a member that does not lead says so in words that settle the request',
    check: 'what was refused was not done',
    twist: () => ({ ports: (ports) => ({ ...ports, clientApi: finalRefusals(ports.clientApi) }) }),
    seeds: 5,
    play: playRefusals,
  },
  {
    level: 'cluster',
    name: 'request re-proposed after re-election',
    breaks: 'what was refused or lost in one term is proposed again when the member leads again',
    check: 'a request without an id is done once',
    twist: () => ({ ports: (ports) => ({ ...ports, clientApi: askAgainInNextTerm(ports.clientApi) }) }),
    seeds: 5,
    play: playReelection,
  },
  {
    level: 'cluster',
    name: 'state check before the request lookup',
    breaks: 'a compaction is refused as done already before it is asked whether this very request did it',
    check: 'a decision is what the model says',
    twist: () => ({ ports: (ports) => ({ ...ports, kv: stateFirst(ports.kv) }) }),
    seeds: 5,
    play: playRepeated,
  },
];

/** Derives the identity of an empty directory from the member's name. */
function nameIsIdentity(name: string): IncarnationTwist {
  return { identity: memberId(BigInt(name.charCodeAt(1))) };
}

/** A put that writes its value twice over. */
function twice(entry: Entry): Entry {
  if (entry.kind !== 'command') return entry;
  const command = decodeCommand(entry.data);
  if (command.operation.type !== 'put') return entry;
  const { put } = command.operation;
  const value = Uint8Array.of(...put.value, ...put.value);
  return { ...entry, data: encodeCommand({ ...command, operation: { type: 'put', put: { ...put, value } } }) };
}
