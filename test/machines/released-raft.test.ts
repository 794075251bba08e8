/**
 * Programs that were written for the released `raftMachine` still compile and run.
 *
 * released-raft.v8.br was recorded from commit 87e2d17 (`v8.serialize`, Brotli): its chart's definition, and each step
 * of its stories and scenarios, except for six runs with logs of over 100 kB.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { deserialize } from 'node:v8';
import { brotliDecompressSync } from 'node:zlib';
import { assign, createActor, type EventFromLogic, initialTransition, transition } from 'xstate';
import { type Entry, index, type SnapshotMark, term } from '../../common/raft-types.js';
import { raftChart, raftMachine, roleOf } from '../../machines/index.js';
import type { RaftContext, RaftInput, RaftSettings } from '../../machines/index.js';
import { atBootstrap, MemoryLog } from '../../playground/player/memory-log.js';
import { members, n1, n2, n3 } from './raft/stage.js';

type Event = EventFromLogic<typeof raftMachine>;

interface RecordedStep {
  /** Null for the step that starts the actor. */
  readonly event: Event | null;
  readonly log: { readonly start: SnapshotMark; readonly entries: readonly Entry[] };
  readonly after: { value: unknown; context: unknown; effects: unknown; error: string | undefined };
}
interface Recording {
  readonly config: string;
  readonly actions: readonly string[];
  readonly guards: readonly string[];
  readonly runs: readonly { name: string; input: RaftInput; steps: readonly RecordedStep[] }[];
}

const recording = deserialize(brotliDecompressSync(readFileSync('test/machines/released-raft.v8.br'))) as Recording;

const emptyLog = (configuration = members([n1, n2, n3])): MemoryLog =>
  new MemoryLog(atBootstrap(configuration), [], { currentTerm: term(0), votedFor: null, commitIndex: index(0) });

test('the package exports both charts', async () => {
  const entrance = 'quorate/machines';
  const exported = (await import(entrance)) as Record<string, unknown>;
  for (const [name, value] of Object.entries({ raftChart, raftMachine, roleOf })) assert.equal(exported[name], value);
});

test('the states, transitions, guards and actions are the released ones', () => {
  const config = JSON.stringify(raftMachine.config, (key, value: unknown) =>
    key === 'description' ? undefined : value,
  );
  assert.deepEqual(JSON.parse(config), JSON.parse(recording.config));
  assert.deepEqual(Object.keys(raftMachine.implementations.actions).sort(), recording.actions);
  assert.deepEqual(Object.keys(raftMachine.implementations.guards).sort(), recording.guards);
});

test('each recorded step gives the released state, context and effects', () => {
  let effects: unknown[] = [];
  const machine = raftMachine.provide({ actions: { ready: (_, params) => void effects.push(...params.effects) } });
  assert.ok(recording.runs.length > 1_000);
  for (const { name, input, steps } of recording.runs) {
    const log = Object.assign(emptyLog(), steps[0]?.log);
    const actor = createActor(machine, { input: { ...input, log } });
    actor.subscribe({ error: () => undefined });
    for (const [number, step] of steps.entries()) {
      Object.assign(log, step.log);
      if (step.event === null) actor.start();
      else actor.send(step.event);
      const { value, context, error } = actor.getSnapshot();
      const after = {
        value,
        context: { ...context, log: null },
        effects,
        error: (error as Error | undefined)?.message.split(/[:{(]/)[0],
      };
      assert.deepEqual({ name, number, ...after }, { name, number, ...step.after });
      effects = [];
    }
  }
});

const settings: RaftSettings = {
  heartbeat_ticks: 2,
  election_ticks: 10,
  log_entries_before_trim: 1000,
  log_entries_kept: 500,
};

function inputOf(configuration = members([n1, n2, n3])): RaftInput & { readonly log: MemoryLog } {
  const log = emptyLog(configuration);
  const hardState = { term: term(1), vote: null, commit: index(0) };
  const { configurations } = log;
  return { self: n1, hardState, log, configurations, applied: index(0), seed: 7, behind: false, settings };
}

const silently = raftMachine.provide({ actions: { ready: () => undefined } });
const last = { index: index(0), term: term(0) };
const voteRequest: Event = { type: 'vote.asked', from: n2, term: term(2), last, campaign: 1, transfer: false };

test('a program that carries out the effects gets a lone member to serve', () => {
  const input = inputOf(members([n1]));
  const seen: string[] = [];
  const machine = raftMachine.provide({
    actions: {
      ready: ({ self }, { effects }) => {
        for (const effect of effects) {
          if (effect.type === 'announce') seen.push(`${effect.role}: ${effect.cause.why}`);
          if (effect.type === 'openDoor') seen.push(`serves term ${effect.term}`);
          if (effect.type !== 'persist') continue;
          input.log.write({ hardState: input.log.hardState, entries: effect.entries });
          for (const { to, message } of effect.then) if (to === 'self') self.send(message);
        }
      },
    },
  });
  const actor = createActor(machine, { input }).start();
  const snapshot = actor.getSnapshot();
  assert.deepEqual(seen, ['candidate: quorumWouldVote', 'leader: quorumVoted', 'serves term 2']);
  assert.ok(snapshot.matches({ leader: 'serving' }) && !snapshot.matches({ leader: 'settling' }));
  assert.equal(roleOf(snapshot), 'leader');
  const context: RaftContext = snapshot.context;
  assert.deepEqual([context.doorOpen, context.handed, context.hardState], [true, 1, { term: 2, vote: n1, commit: 1 }]);
  assert.ok(snapshot.can({ type: 'transfer.asked', target: null }));
  // @ts-expect-error The running chart's events are not the released chart's.
  assert.ok(!snapshot.can({ type: 'transferLeadership', target: null }));
});

test('provided guards and actions replace the chart’s own, and see the released context and events', () => {
  const seen: unknown[] = [];
  const machine = silently.provide({
    guards: {
      mayVote: ({ context, event }) => {
        if (event.type === 'vote.asked') seen.push([context.hardState.term, context.heard_tick, event.last]);
        return false;
      },
    },
    actions: {
      refuseVote: assign({ heard_tick: 5, behind: true }),
      noteSilence: ({ event }) => void seen.push(event),
    },
  });
  const actor = createActor(machine, { input: inputOf() }).start();
  actor.send(voteRequest);
  actor.send({ type: 'link.silent', link: 'door' });
  assert.deepEqual(seen, [[2, 0, last], { type: 'link.silent', link: 'door' }]);
  const { value, context } = actor.getSnapshot();
  assert.deepEqual(value, { follower: 'installing' }, 'the chart’s own guards see what was assigned');
  assert.deepEqual([context.hardState.vote, context.heard_tick, context.silent.size], [null, 5, 0]);
});

test('a persisted snapshot is restored with its vote', () => {
  const first = createActor(silently, { input: inputOf() }).start();
  first.send(voteRequest);
  const second = createActor(silently, { input: inputOf(), snapshot: first.getPersistedSnapshot() }).start();
  second.send({ ...voteRequest, from: n3 });
  assert.deepEqual(second.getSnapshot().context.hardState, { term: 2, vote: n2, commit: 0 });
});

test('the pure transition function returns the released effects', () => {
  const [initial] = initialTransition(raftMachine, inputOf());
  const [next, actions] = transition(raftMachine, initial, voteRequest);
  assert.equal(next.context.hardState.vote, n2);
  const ready = actions.filter(({ type }) => type === 'ready').map(({ params }) => params);
  const hardState = { term: 2, vote: n2, commit: 0 };
  const then = [
    { to: n2, message: { type: 'vote.answered', from: n1, term: 2, campaign: 1, granted: true } },
    { to: 'self', message: { type: 'log.kept', term: 2, end: last } },
  ];
  const grant = { effects: [{ type: 'persist', hardState, entries: [], then }] };
  assert.ok(ready.some((params) => isDeepStrictEqual(params, grant)));
});
