/** A test harness for one raft chart: events in, effects out, and an in-memory log that writes only on request. */
import assert from 'node:assert/strict';
import type {
  Configuration,
  Effect,
  EffectOf,
  Entry,
  Envelope,
  LogPersisted,
  MemberId,
  PeerMessage,
  RaftEvent,
  Role,
  Round,
} from '../../../common/raft-types.js';
import { index, memberId, term } from '../../../common/raft-types.js';
import type { RaftContext, RaftInput, RaftSettings } from '../../../machines/raft/context.js';
import { roleOf } from '../../../machines/raft/raft.machine.js';
import { atBootstrap, MemoryLog } from '../../../playground/player/memory-log.js';
import { playRaft, type RaftMachine } from '../../../playground/player/raft-actor.js';

export const [n1, n2, n3, n4, n5] = [1n, 2n, 3n, 4n, 5n].map(memberId) as [
  MemberId,
  MemberId,
  MemberId,
  MemberId,
  MemberId,
];

const member = (id: MemberId) => ({ id, name: `n${id}` });
export const members = (voters: readonly MemberId[], learners: readonly MemberId[] = []): Configuration => ({
  voters: voters.map(member),
  learners: learners.map(member),
});

export const command = (at: number, inTerm: number, text = `e${at}`): Entry => ({
  index: index(at),
  term: term(inTerm),
  kind: 'command',
  data: new TextEncoder().encode(text),
});

const defaultSettings = {
  heartbeat_ticks: 2,
  election_ticks: 10,
  log_entries_before_trim: 1000,
  log_entries_kept: 500,
  log_bytes_max: 80 * 1024 * 1024,
};

export interface StageOptions {
  readonly configuration?: Configuration;
  /** The terms of the entries from 1 on; the first entry is the membership. */
  readonly terms?: readonly number[];
  /** Entries that follow those of `terms`. */
  readonly more?: readonly Entry[];
  readonly term?: number;
  readonly commit?: number;
  readonly applied?: number;
  readonly behind?: boolean;
  readonly pipelines?: boolean;
  readonly settings?: Partial<RaftSettings>;
  /** The log is trimmed up to here. */
  readonly start?: number;
  /** Overrides the input that the other options produce. */
  readonly input?: Partial<RaftInput>;
  readonly vote?: MemberId | null;
  /** Seeds the random election timeouts. */
  readonly seed?: number;
  /** The text of every command; short by default. */
  readonly text?: string;
}

export interface Stage {
  readonly log: MemoryLog;
  readonly context: RaftContext;
  readonly role: Role;
  readonly state: string;
  readonly error: unknown;
  /** All effects since they were last taken. */
  take(): readonly Effect[];
  send(event: RaftEvent): readonly Effect[];
  tick(times: number): readonly Effect[];
  /** Ticks until the election timeout has passed and the member has left the follower state. */
  campaign(): void;
  /** Completes the pending writes, delivers their messages to this member, and returns those for the others. */
  write(): readonly Exclude<Envelope, { readonly to: 'self' }>[];
}

export function trimAt(log: MemoryLog, at: number): void {
  const position = { index: index(at), term: log.termAt(index(at)) ?? assert.fail(`the log has no entry ${at}`) };
  log.trim({ ...position, configuration: log.start.configuration });
}

const isEmpty = (effect: Effect): boolean =>
  (effect.type === 'send' && effect.messages.length === 0) || ('ids' in effect && effect.ids.length === 0);

function raftOn(machine: RaftMachine, options: StageOptions): Stage {
  const configuration = options.configuration ?? members([n1, n2, n3]);
  const entries = (options.terms ?? [1]).map((t, i): Entry =>
    i === 0
      ? { index: index(1), term: term(t), kind: 'configuration', configuration }
      : command(i + 1, t, options.text),
  );
  const hardState = {
    currentTerm: term(options.term ?? entries[entries.length - 1]?.term ?? 1),
    votedFor: options.vote ?? null,
    commitIndex: index(options.commit ?? 1),
  };
  const log = new MemoryLog(atBootstrap(configuration), [...entries, ...(options.more ?? [])], hardState);
  if (options.start !== undefined) trimAt(log, options.start);
  const settings = { ...defaultSettings, ...(options.pipelines && { pipelines: true }), ...options.settings };
  let effects: Effect[] = [];
  let jobs: EffectOf<'persist'>[] = [];
  let error: unknown = null;
  const onEffect = (effect: Effect): void => {
    effects.push(effect);
    if (effect.type === 'persist') jobs.push(effect);
  };
  const input = {
    self: n1,
    hardState,
    log,
    configurations: log.configurations,
    flushedIndex: index(options.applied ?? options.start ?? 0),
    seed: options.seed ?? 7,
    needsSnapshot: options.behind ?? false,
    settings,
    ...options.input,
  };
  const actor = playRaft(machine, input, onEffect, (reason) => (error = reason));
  actor.start();
  const take = (): readonly Effect[] => {
    const taken = effects;
    effects = [];
    assert.deepEqual(taken.filter(isEmpty), [], 'an effect has something to do');
    return taken;
  };
  const send = (event: RaftEvent): readonly Effect[] => {
    effects = [];
    actor.send(event);
    return take();
  };
  return {
    log,
    get context() {
      return actor.getSnapshot().context;
    },
    get role() {
      return roleOf(actor.getSnapshot());
    },
    get state() {
      const { value } = actor.getSnapshot();
      return typeof value === 'string' ? value : Object.entries(value).join().replace(',', '.');
    },
    get error() {
      return error;
    },
    take,
    send,
    tick: (times) => Array.from({ length: times }, () => send({ type: 'tick', now_ms: 0 })).flat(),
    campaign() {
      for (let i = 0; i < 2 * settings.election_ticks; i++) {
        send({ type: 'tick', now_ms: 0 });
        if (roleOf(actor.getSnapshot()) !== 'follower') return;
      }
      throw new Error('two election timeouts have passed, and no election is due');
    },
    write() {
      const written = jobs;
      jobs = [];
      for (const job of written) log.write(job);
      const out: Exclude<Envelope, { readonly to: 'self' }>[] = [];
      for (const envelope of written.flatMap((job) => job.messages)) {
        if (envelope.to === 'self') actor.send(envelope.message);
        else out.push(envelope);
      }
      return out;
    },
  };
}

/** The stage as a leader of term 2 with its first entry committed by n2. */
function leaderOn(machine: RaftMachine, options: StageOptions): Stage {
  const stage = raftOn(machine, options);
  stage.campaign();
  const { currentTerm: now } = stage.context.hardState;
  const { campaign } = stage.context;
  const next = term(now + 1);
  stage.send({ type: 'preVoteResponse', from: n2, term: next, campaign, voteGranted: true });
  stage.send({ type: 'preVoteResponse', from: n3, term: next, campaign, voteGranted: true });
  stage.write();
  stage.send({ type: 'requestVoteResponse', from: n2, term: next, campaign: campaign + 1, voteGranted: true });
  stage.send({ type: 'requestVoteResponse', from: n3, term: next, campaign: campaign + 1, voteGranted: true });
  stage.write();
  const last = stage.context.noOpIndex;
  stage.send({ type: 'appendEntriesResponse', from: n2, term: next, matchIndex: last });
  stage.send({ type: 'appendEntriesResponse', from: n3, term: next, matchIndex: last });
  stage.take();
  return stage;
}

/** The stage as a follower of n2. */
function followerOn(machine: RaftMachine, options: StageOptions): Stage {
  const stage = raftOn(machine, options);
  stage.send({
    type: 'heartbeat',
    from: n2,
    term: stage.context.hardState.currentTerm,
    leaderCommit: index(0),
    round: 1 as Round,
  });
  stage.take();
  return stage;
}

/** Creates a story's stages, from the real chart or from a mutant. */
export interface Stages {
  readonly raftOn: (options?: StageOptions) => Stage;
  readonly leaderOn: (options?: StageOptions) => Stage;
  readonly followerOn: (options?: StageOptions) => Stage;
}
export const stagesOf = (machine: RaftMachine): Stages => ({
  raftOn: (options = {}) => raftOn(machine, options),
  leaderOn: (options = {}) => leaderOn(machine, options),
  followerOn: (options = {}) => followerOn(machine, options),
});

type Story = (stages: Stages) => void;
export type Stories = ReadonlyMap<string, Story>;

/** Stories run against any chart, so that they can run against a broken one (chart-coverage.test.ts). */
export function storybook(): { readonly stories: Stories; readonly story: (name: string, story: Story) => void } {
  const stories = new Map<string, Story>();
  return { stories, story: (name, story) => void stories.set(name, story) };
}

export const effectsOf = <T extends Effect['type']>(effects: readonly Effect[], type: T): readonly EffectOf<T>[] =>
  effects.filter((effect): effect is EffectOf<T> => effect.type === type);

/** The messages that are sent at once. */
export const sent = (effects: readonly Effect[]): readonly PeerMessage[] =>
  effectsOf(effects, 'send').flatMap((effect) => effect.messages.map((envelope) => envelope.message as PeerMessage));

/** The messages to other members that wait for a write. */
export const promised = (effects: readonly Effect[]): readonly (PeerMessage | LogPersisted)[] =>
  effectsOf(effects, 'persist').flatMap((effect) =>
    effect.messages.filter((envelope) => envelope.to !== 'self').map((envelope) => envelope.message),
  );
