/** Exposes a whole node to the Raft checks: the part of its log reported as durable, and the messages it sends. */
import type { Entry, HardState, Index, LogView, MemberId, ReadId } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import type { LogState } from '../../../store/ports.js';
import type { RaftChecks, Witness } from './raft-checks.js';
import { must } from './failure.js';
import { replace } from '../../model/replace.js';

export interface ClusterWitness extends Witness {
  /** The ports of one incarnation, watched. `judge` runs a check and keeps what it found. */
  watch(ports: NodePorts, checks: RaftChecks, judge: (check: () => void) => void): NodePorts;
  /** A read that this incarnation asked its leader about has got its index. */
  readAnswered(id: ReadId, at: Index): void;
}

const nowhere: LogView & { readonly hardState: HardState } = {
  start: { index: index(0), term: term(0), configuration: { voters: [], learners: [] } },
  last: index(0),
  bytes: 0,
  termAt: (at) => (at === 0 ? term(0) : undefined),
  slice: () => [],
  hardState: { currentTerm: term(0), votedFor: null, commitIndex: index(0) },
};

export function createClusterWitness(): ClusterWitness {
  let id = 0n as MemberId;
  /** The view of the last incarnation that got as far as reading its log. It is kept after that one ends. */
  let log = nowhere;
  let applied: Index = index(0);
  /** What was committed when a read of this incarnation was asked of the leader. */
  let asked = new Map<ReadId, number>();

  const witness: ClusterWitness = {
    get id() {
      return id;
    },
    get log() {
      return log;
    },
    readAnswered(read, at) {
      const committedWhenAsked = asked.get(read);
      if (committedWhenAsked === undefined) return;
      asked.delete(read);
      const facts = { by: id, read, index: at, committedWhenAsked };
      must(at >= committedWhenAsked, 'a read sees every write that was acknowledged before it', facts);
    },
    watch(ports, checks, judge) {
      asked = new Map();
      let { hardState } = log;
      const opened = (state: LogState): LogState => {
        hardState = state.hardState;
        log = viewOf(ports.log, () => hardState);
        return state;
      };
      const keeping = (entries: readonly Entry[]): void => judge(() => checks.keeping(witness, entries));
      const identity = replace(ports.identity, {
        open: async (name, cluster_name, wall_ms) => {
          const found = await ports.identity.open(name, cluster_name, wall_ms);
          id = found.member_id;
          return found;
        },
        adopt: async (announced) => {
          await ports.identity.adopt(announced);
          id = announced;
        },
      });
      const watchedLog = replace(ports.log, {
        open: async () => {
          const state = opened(await ports.log.open());
          judge(() => checks.started(witness));
          return state;
        },
        bootstrap: async (bootstrap) => opened(await ports.log.bootstrap(bootstrap)),
        write: async (batch) => {
          keeping(batch.entries);
          await ports.log.write(batch);
          hardState = batch.hardState;
        },
        trim: (mark) => {
          judge(() => checks.trimming(witness, applied, mark.index));
          return ports.log.trim(mark);
        },
      });
      const noteApplied = <T extends { readonly applied: Index }>(state: T): T => {
        applied = state.applied;
        return state;
      };
      const kv = replace(ports.kv, {
        open: async (directory, check) => noteApplied(await ports.kv.open(directory, check)),
        reset: async (directory) => noteApplied(await ports.kv.reset(directory)),
        switchTo: async (directory) => noteApplied(await ports.kv.switchTo(directory)),
        flush: async () => {
          const flushed = await ports.kv.flush();
          applied = flushed.index as Index;
          return flushed;
        },
      });
      const peers = replace(ports.peers, {
        send: (envelopes) => {
          for (const { to, message } of envelopes) {
            judge(() => checks.messageLeaves(witness, to, message));
            if (message.type === 'readIndex') asked.set(message.id, checks.committed);
          }
          ports.peers.send(envelopes);
        },
      });
      return { ...ports, identity, log: watchedLog, kv, peers };
    },
  };
  return witness;
}

const viewOf = (log: LogView, hardState: () => HardState): LogView & { readonly hardState: HardState } =>
  replace(log as LogView & { readonly hardState: HardState }, {
    get hardState() {
      return hardState();
    },
  });
