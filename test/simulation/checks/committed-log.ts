/**
 * The ground truth: the committed entries, replayed by the model. Every member's results, states and local reads are
 * compared with it.
 */
import type { Command, CommandResult, CommandBody } from '../../../common/operations/commands.js';
import { decodeCommand } from '../../../common/formats/codec.js';
import { toText } from '../../../common/base/bytes.js';
import type { ErrorName } from '../../../common/api/errors.js';
import type { Entry } from '../../../common/raft-types.js';
import type { AppliedEntry, KvStore } from '../../../store/ports.js';
import type { KvModel } from '../../model/kv-model.js';
import { replace } from '../../model/replace.js';
import { AuthModel } from './auth-model.js';
import { must, SimulationFailure } from './failure.js';
import type { LocalRead } from './history.js';
import { LeasePromises } from './lease-promises.js';
import {
  changeKeys,
  emptyState,
  type Input,
  type KeyChange,
  type Output,
  sameOutput,
  type State,
  step,
} from './model.js';
import { isSame, StoreModel } from './store-model.js';
import { inputOf, outputOfDecision, tagOf } from '../engine/operations.js';
import { limits } from '../../../common/limits.js';

export interface Truth {
  /** The store of a member, watched. */
  watch(member: string, kv: KvStore): KvStore;
  /** A script that founds a second cluster sets this. The model knows one history, so nothing more is judged by it. */
  hasSecondHistory: boolean;
  readonly state: State;
  /** Whole pairs, leases and events. `state` has only what the search for an order needs. */
  readonly model: StoreModel;
  readonly auth: AuthModel;
  readonly promises: LeasePromises;
  /**
   * The revision that a change made, by its tag; null when it changed nothing, or never came to be; undefined for what
   * makes no revision.
   */
  made(tag: string): number | null | undefined;
  /** What became of the commands: requests known already, come too late, compactions. */
  readonly counts: Readonly<Record<'repeated' | 'expired' | 'compacted', number>>;
  /** What was changed by those whose answers are not recorded, with the revision that each change made. */
  readonly foreign: readonly { readonly revision: number; readonly input: Input }[];
  /** The leases that ended, and when the first member knew. */
  readonly ended: readonly EndedLease[];
  /** Leases that are there. */
  readonly leases: ReadonlySet<string>;
  /** The state at a revision. */
  at(revision: number): State;
  /** How many entries are known. */
  readonly length: number;
  /** Held against the replay. */
  judgeRead(read: LocalRead): void;
  /** Members with equal applied indexes have equal states. */
  compareState(member: string, applied: number, hash: number): void;
}

export interface EndedLease {
  readonly lease: string;
  readonly expired: boolean;
  readonly at_ms: number;
}

/** The outcome of a command that is not of the simulated key-value clients. */
interface ForeignOutcome {
  readonly error: ErrorName | null;
  readonly revision: number;
  /** The whole result, if the model knows the command. */
  readonly body?: unknown;
}

interface Known {
  readonly term: number;
  readonly digest: number;
  /** What the model came to; `expired` where a request came too late to be known for new. */
  readonly output: Output | 'expired' | ForeignOutcome | null;
}

interface Recorded {
  readonly output: Output | ForeignOutcome;
  readonly index: number;
  readonly user: string;
}

/** `now_ms` is the world's time. */
export function createTruth(now_ms: () => number): Truth {
  const known = new Map<number, Known>();
  const outcomes = new Map<string, Recorded>();
  const auth = new AuthModel();
  const hashes = new Map<number, { member: string; hash: number }>();
  const made = new Map<string, number | null | undefined>();
  let state = emptyState;
  const model = new StoreModel();
  const promises = new LeasePromises(now_ms);
  /** The model's leases after each entry, by its index. */
  const leasesAt = [model.now.leases];
  const foreign: { readonly revision: number; readonly input: Input }[] = [];
  const ended: EndedLease[] = [];
  const counts = { repeated: 0, expired: 0, compacted: 0 };

  const nothing = (error: ErrorName | null): ForeignOutcome => ({ error, revision: state.revision });

  /** The model's outcome of the entry that comes next. */
  const learn = (entry: Entry): Known => {
    const fresh = { term: entry.term, digest: digestOf(entry), output: null };
    if (entry.kind !== 'command') return fresh;
    const command = decodeCommand(entry.data);
    const id = requestKey(command);
    const user = command.principal?.type === 'user' ? command.principal.name : '';
    const before = id === null ? undefined : outcomes.get(id);
    const oldest = Math.max(0, entry.index - limits.request_window_entries);
    if (before !== undefined && before.index > oldest) {
      counts.repeated++;
      return { ...fresh, output: before.user === user ? before.output : nothing('RequestIdReused') };
    }
    if (command.request !== null && command.request.since < oldest) {
      counts.expired++;
      return { ...fresh, output: 'expired' };
    }
    const denied = auth.denial(command) ?? command.refused;
    if (denied !== null || isForeign(command.operation)) {
      const output = denied === null ? learnForeign(command.operation, entry.index) : nothing(denied);
      const needsLogin = denied === 'UserEmpty' || denied === 'InvalidAuthToken';
      if (id !== null && !needsLogin) outcomes.set(id, { output, index: entry.index, user });
      return { ...fresh, output };
    }
    const input = inputOf(command);
    const next = step(state, input);
    model.apply(command.operation);
    const tag = tagOf(input, command.request);
    if (tag !== null) {
      must(command.request !== null || !made.has(tag), 'a request without an id is done once', { tag });
      made.set(tag, madeOf(input, state, next.state));
    }
    state = next.state;
    if (input.type === 'compact' && next.output.type === 'done') counts.compacted++;
    if (id !== null) outcomes.set(id, { output: next.output, index: entry.index, user });
    return { ...fresh, output: next.output };
  };

  const learnForeign = (operation: CommandBody, index: number): ForeignOutcome => {
    if (operation.type.startsWith('auth.')) return nothing(auth.apply(operation, index, state.revision));
    if (!model.knows(operation)) return nothing(null);
    const { decision, events } = model.apply(operation);
    if (decision.type === 'error') return nothing(decision.error);
    if (events.length > 0) {
      const changes = events.map(({ type, kv }): KeyChange => [
        textOf(kv.key),
        type === 'put' ? textOf(kv.value) : null,
      ]);
      state = changeKeys(state, changes);
      foreign.push({ revision: state.revision, input: { type: 'others', changes } });
    }
    const expired = operation.type === 'lease.revoke' && operation.expired;
    if (operation.type === 'lease.revoke') ended.push({ lease: String(operation.id), expired, at_ms: now_ms() });
    promises.applied(model.now.leases, expired);
    return { ...nothing(null), body: 'body' in decision ? decision.body : undefined };
  };

  const know = (member: string, entry: Entry): Known => {
    const before = known.get(entry.index);
    if (before !== undefined) return before;
    must(entry.index === known.size + 1, 'entries are decided without gaps', { member, index: entry.index });
    const learned = learn(entry);
    known.set(entry.index, learned);
    leasesAt.push(model.now.leases);
    return learned;
  };

  const judge = (member: string, entry: Entry, decided: AppliedEntry | undefined): void => {
    must(decided?.index === entry.index, 'entries are decided in order', { member, index: entry.index });
    const truth = know(member, entry);
    const facts = { member, index: entry.index, term: entry.term, other: truth.term };
    must(truth.term === entry.term && truth.digest === digestOf(entry), 'state machine safety', facts);
    if (entry.kind !== 'command' || truth.output === null || decided.result === null) return;
    const { result } = decided;
    const expired = result.type === 'error' && result.error === 'RequestExpired';
    must(expired === (truth.output === 'expired'), 'a request that came too late is refused, and no other', facts);
    if (truth.output === 'expired') return;
    if (!('type' in truth.output)) {
      must(sameForeign(result, truth.output), 'a decision on a lease or on rights is what the model says', {
        ...facts,
        decision: result,
        model: truth.output,
      });
      return;
    }
    const output = outputOfDecision(inputOf(decodeCommand(entry.data)), result);
    const same = output === null || sameOutput(output, truth.output);
    must(same, 'a decision is what the model says', { ...facts, output, model: truth.output });
  };

  return {
    hasSecondHistory: false,
    watch(member, kv) {
      if (this.hasSecondHistory) return kv;
      const apply: KvStore['apply'] = async (entries) => {
        // First, because reads see the earlier entries while a later one waits for the disk.
        for (const entry of entries) if (entry.index === known.size + 1) know(member, entry);
        const decided = await kv.apply(entries);
        // The store may stop early, and is then given the rest again.
        entries.slice(0, Math.max(1, decided.length)).forEach((entry, i) => judge(member, entry, decided[i]));
        const last = entries[decided.length - 1];
        if (last !== undefined && last.index === kv.applied.index) judgeLeases(member, kv, leasesAt[last.index]);
        return decided;
      };
      return replace(kv, { apply: apply });
    },
    made: (tag) => (made.has(tag) ? made.get(tag) : null),
    get state() {
      return state;
    },
    foreign,
    ended,
    model,
    auth,
    promises,
    get leases() {
      return new Set([...model.now.leases.keys()].map(String));
    },
    at(revision) {
      let at = state;
      while (at.revision > revision && at.previous !== null) at = at.previous;
      return at;
    },
    counts,
    get length() {
      return known.size;
    },
    judgeRead({ member, input, output, answeredBefore }) {
      if (output.type === 'error') return;
      const facts = { member, input, output, answeredBefore };
      const fresh = output.revision >= answeredBefore;
      must(fresh, 'a local read is not older than what the member has answered', facts);
      must(output.revision <= state.revision, 'a local read is of a revision that exists', facts);
      const at = this.at(output.revision);
      // Compacted or not: what the member had of that revision is what it had.
      const expected = step({ ...at, compacted: -1 }, input).output;
      must(sameOutput(expected, output), 'a local read shows the state of its revision', { ...facts, expected });
    },
    compareState(member, applied, hash) {
      const other = hashes.get(applied);
      if (other === undefined) hashes.set(applied, { member, hash });
      else must(other.hash === hash, 'equal applied indexes, equal states', { member, other: other.member, applied });
    },
  };
}

/** The simulated key-value clients write single keys of one character; all other clients use longer ones. */
function isForeign(operation: CommandBody): boolean {
  switch (operation.type) {
    case 'put':
      return operation.put.key.length > 1;
    case 'delete':
      return operation.delete.key.length > 1 || operation.delete.range_end.length > 0;
    case 'txn':
      return !operation.txn.success.some((each) => 'put' in each && each.put.key.length === 1);
    case 'compact':
      return false;
    default:
      return true;
  }
}

const textOf = (bytes: Uint8Array): string => toText(bytes) ?? '';

function sameForeign(decision: CommandResult, { error, revision, body = { revision } }: ForeignOutcome): boolean {
  if (decision.type === 'truncated') return true;
  if (decision.type === 'error' || error !== null) return decision.type === 'error' && decision.error === error;
  return isSame(decision.body, body);
}

/** A lease that a restart or a snapshot has lost or altered would otherwise show only when this member leads. */
function judgeLeases(member: string, kv: KvStore, expected: KvModel['leases'] = new Map()): void {
  const isEqual =
    kv.leases.size === expected.size && [...expected].every(([id, lease]) => isSame(kv.leases.get(id), lease));
  if (isEqual) return;
  const facts = { member, leases: [...kv.leases.all()], model: [...expected.values()] };
  throw new SimulationFailure("a member has the model's leases", facts);
}

function madeOf(input: Input, before: State, after: State): number | null | undefined {
  if (before === after) return null;
  return input.type === 'compact' ? undefined : after.revision;
}

const requestKey = ({ request }: Command): string | null =>
  request === null ? null : `${request.client.toHex()}/${request.number}`;

function digestOf(entry: Entry): number {
  let hash: number = entry.term;
  if (entry.kind === 'command') for (const byte of entry.data) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash | 0;
}
