/** Inspection of a small actor system: senders, states, and the events left out of a flood. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { createInspector } from '@statelyai/inspect';
import { type AnyActor, createActor, fromCallback, fromPromise, setup } from 'xstate';
import type { InspectedActor } from '../../../actors/inspector/inspected-actor.js';
import { Inspection } from '../../../actors/inspector/inspection.js';
import { summaryCollector } from '../../../actors/inspector/summaries.js';
import { fromClass } from '../../../actors/shared/actor.js';
import { asFeedMessage } from '../../../common/compat/feed-names.js';
import {
  INSPECTION_KINDS,
  type Inspected,
  type InspectionRequest,
  type MailboxesReport,
} from '../../../common/api/inspection.js';
import { index, memberId, term } from '../../../common/raft-types.js';
import { leaseTickerActor } from '../../../actors/lease-ticker/lease-ticker.js';
import { post, type System } from '../../../actors/shared/messages/dispatch.js';
import { watchHubActor } from '../../../actors/watch-hub/watch-hub.js';
import { startedAt, testInput, testPorts, testSettings } from '../test-ports.js';

interface Ball {
  readonly type: 'ball' | 'tick' | 'turn' | 'flood';
  readonly value?: Uint8Array;
}

/** A root with two actors: the thrower throws to the catcher, whose chart turns. */
function startActors() {
  const catcher = setup({
    types: { events: {} as Ball },
    actors: { work: fromPromise(() => Promise.resolve(1)) },
    guards: { isHeavy: () => true },
  }).createMachine({
    id: 'glove',
    initial: 'open',
    states: {
      open: { on: { turn: { target: 'closed', guard: 'isHeavy' } } },
      closed: { invoke: { src: 'work' }, on: { turn: 'open' } },
    },
  });
  const thrower = fromCallback<Ball>(({ receive, system }) => {
    receive((message) => {
      const target = (system as { get(name: string): { send(message: Ball): void } }).get('catcher');
      const throws = message.type === 'flood' ? 1_000 : 1;
      for (let n = 0; n < throws; n++) target.send({ type: 'ball', value: new Uint8Array(3) });
    });
  });
  const root = createActor(
    setup({ actors: { catcher, thrower } }).createMachine({
      id: 'house',
      invoke: [
        { src: 'catcher', systemId: 'catcher' },
        { src: 'thrower', systemId: 'thrower' },
      ],
    }),
    { systemId: 'node' },
  ).start();
  const actor = (name: string) => (root.system as { get(name: string): { send(message: Ball): void } }).get(name);
  return { root, actor };
}

function inspect(
  root: AnyActor,
  filter: Partial<InspectionRequest['filter']> = {},
  more: Partial<ConstructorParameters<typeof Inspection>[0]> = {},
) {
  const inspection = new Inspection({
    newLines: () => [],
    root: root as unknown as InspectedActor,
    request: { for_ms: 1_000, filter: { actors: [], kinds: INSPECTION_KINDS, per_second: 100, ...filter } },
    connections: [],
    frames_per_second: 10,
    self: memberId(1n),
    nameOf: (id) => `n${id}`,
    summary: () => null,
    actorSummaries: () => ({}),
    wall_ms: () => 1_000,
    ...more,
  });
  root.system.inspect((event) => inspection.observe(event));
  return inspection;
}

const ofType = <T extends Inspected['type']>(events: readonly Inspected[], type: T) =>
  events.filter((event): event is Extract<Inspected, { type: T }> => event.type === type);

const boxes = (events: readonly Inspected[]): MailboxesReport['boxes'] =>
  ofType(events, 'quorate.mailboxes').flatMap((reported) => reported.boxes);

test("a new role, leader or log line is sent with the member's summary in the next frame", () => {
  const member = { role: 'follower', leader: 'n2' };
  const lines: object[] = [];
  const more = { summary: () => member as never, newLines: () => lines.splice(0) as never };
  const inspection = inspect(startActors().root, {}, more);
  const summaries = () => inspection.frame().events.filter((event) => 'role' in event);
  assert.deepEqual([summaries().length, summaries().length], [1, 0]);
  for (const change of [{ leader: 'n3' }, { role: 'learner' }]) {
    // Every second frame has a summary anyway.
    summaries();
    Object.assign(member, change);
    assert.partialDeepStrictEqual(summaries(), [change]);
  }
  summaries();
  lines.push({ code: 'drill' });
  assert.partialDeepStrictEqual(summaries(), [{ logged: [{ code: 'drill' }] }]);
});

describe('an inspection', () => {
  test('an inspection begins with the system id, chart and state of every actor', () => {
    const { root } = startActors();
    const actors = ofType(inspect(root).frame().events, '@xstate.actor');
    assert.deepEqual(
      actors.map(({ name }) => name),
      ['node', 'catcher', 'thrower'],
    );
    const [node, catcher] = actors;
    assert.equal(catcher?.parentId, node?.sessionId);
    assert.equal(catcher?.snapshot.value, 'open');
    const definition = JSON.parse(catcher?.definition ?? '{}') as { states: Record<string, unknown> };
    assert.deepEqual(Object.keys(definition.states).sort(), ['closed', 'open']);
  });

  test('a reported message names its sender, though actors post anonymously', () => {
    const { root, actor } = startActors();
    const inspection = inspect(root);
    const actors = ofType(inspection.frame().events, '@xstate.actor');
    actor('thrower').send({ type: 'ball' });
    const { events } = inspection.frame();
    const ids = new Map(actors.map(({ sessionId, name }) => [sessionId, name]));
    const messages = ofType(events, '@xstate.event').map((each) => ({
      to: ids.get(each.sessionId),
      from: ids.get(each.sourceId ?? ''),
      value: each.event['value'],
    }));
    assert.deepEqual(messages, [
      { to: 'thrower', from: undefined, value: undefined },
      { to: 'catcher', from: 'thrower', value: '‹3 bytes›' },
    ]);
  });

  test('a transition is reported with its guard, and changes between two frames end in one snapshot', async () => {
    const { root, actor } = startActors();
    const inspection = inspect(root);
    inspection.frame();
    actor('catcher').send({ type: 'turn' });
    // The promise that the state invokes is short-lived, so it is not reported.
    await new Promise((resolve) => setImmediate(resolve));
    const { events } = inspection.frame();
    const [step] = ofType(events, 'quorate.microstep');
    assert.deepEqual(step?.transitions[0], {
      source: 'glove.open',
      targets: ['glove.closed'],
      guard: 'isHeavy',
      actions: [],
    });
    assert.equal(ofType(events, '@xstate.snapshot')[0]?.snapshot.value, 'closed');
    assert.deepEqual(ofType(events, '@xstate.actor'), []);
  });

  test('a flood is counted in full, reported in part, and hides no change of state', () => {
    const { root, actor } = startActors();
    const inspection = inspect(root);
    inspection.frame();
    actor('thrower').send({ type: 'flood' });
    actor('catcher').send({ type: 'turn' });
    const { events, untold } = inspection.frame();
    const reported = ofType(events, '@xstate.event').filter(({ event }) => event.type === 'ball');
    assert.ok(reported.length >= 1 && reported.length <= 20, `${reported.length} reported`);
    assert.equal(reported.length + untold, 1_000);
    assert.equal(boxes(events).find(({ letter: message }) => message === 'ball')?.count, 1_000);
    assert.equal(ofType(events, '@xstate.snapshot').at(-1)?.snapshot.value, 'closed');
    assert.equal(inspection.frame().untold, 0);
  });

  test('a burst after a quiet time is reported whole, and a lasting flood at no more than the rate', () => {
    const { root, actor } = startActors();
    const inspection = inspect(root);
    const untoldOf = (balls: number): number => {
      for (let n = 0; n < balls; n++) actor('catcher').send({ type: 'ball' });
      return inspection.frame().untold;
    };
    const flood = Array.from({ length: 40 }, () => 100 - untoldOf(100));
    assert.deepEqual(flood.slice(-3), [10, 10, 10]);
    for (let n = 0; n < 10; n++) untoldOf(0);
    assert.equal(untoldOf(20), 0);
  });

  test('actors, messages and snapshots are written as @statelyai/inspect writes them', () => {
    const { root, actor } = startActors();
    const inspection = inspect(root);
    const catcher = actor('catcher') as AnyActor;
    const theirs: object[] = [];
    const stately = createInspector({ send: (report) => void theirs.push(report) });
    stately.actor(catcher, { status: 'active', value: 'open', context: {} } as never);
    catcher.send({ type: 'turn' });
    stately.event(catcher, { type: 'turn' });
    stately.snapshot(catcher, { value: 'closed', context: {} }, { event: { type: 'turn' } });
    const ours = inspection
      .frame()
      .events.filter(
        (each) => each.type.startsWith('@') && 'sessionId' in each && each.sessionId === catcher.sessionId,
      );
    // The feed names an actor after its system id.
    const comparable = (report: object): unknown =>
      JSON.parse(JSON.stringify({ ...report, name: '', createdAt: '', id: typeof (report as { id: unknown }).id }));
    assert.deepEqual(ours.slice(0, 3).map(comparable), theirs.map(comparable));
  });

  test('ticks are counted, and not reported one by one', () => {
    const { root, actor } = startActors();
    const inspection = inspect(root);
    inspection.frame();
    actor('catcher').send({ type: 'tick' });
    const { events } = inspection.frame();
    assert.deepEqual(ofType(events, '@xstate.event'), []);
    assert.equal(boxes(events)[0]?.letter, 'tick');
  });

  test('a filter for one actor and one kind lets nothing else through', () => {
    const { root, actor } = startActors();
    const inspection = inspect(root, { actors: ['catcher'], kinds: ['snapshot'] });
    inspection.frame();
    actor('thrower').send({ type: 'ball' });
    actor('catcher').send({ type: 'turn' });
    const types = inspection.frame().events.map(({ type }) => type);
    assert.deepEqual(types, ['@xstate.snapshot', 'quorate.mailboxes']);
  });
});

test('messages queued at a busy actor are counted as waiting', () => {
  const { root, actor } = startActors();
  const inspection = inspect(root);
  inspection.frame();
  const once = (root.system as unknown as { get(name: string): { subscribe(look: () => void): unknown } }).get(
    'catcher',
  );
  // Sent while the catcher is still at work on its turn: they wait until it is done.
  let sent = false;
  once.subscribe(() => {
    if (sent) return;
    sent = true;
    for (let n = 0; n < 3; n++) actor('catcher').send({ type: 'ball' });
  });
  actor('catcher').send({ type: 'turn' });
  const ball = boxes(inspection.frame().events).find(({ letter: message }) => message === 'ball');
  assert.equal(ball?.waiting_max, 3);
});

test('the lease ticker and the watch hub report their charts, and frequent messages cause no microstep', async () => {
  const ports = testPorts();
  await ports.kv.open('store/0');
  const input = { ...testInput(ports, testSettings()), raft: startedAt(0) };
  const actors = setup({ actors: { leaseTicker: leaseTickerActor, watchHub: watchHubActor } }).createMachine({
    invoke: [
      { src: 'leaseTicker', systemId: 'leaseTicker', input },
      { src: 'watchHub', systemId: 'watchHub', input },
    ],
  });
  const root = createActor(actors).start();
  const system = root.system as System;
  const inspection = inspect(root, { per_second: 10_000 });
  post(system, 'leaseTicker', { type: 'startServing', term: term(2), firstIndex: index(1) });
  for (const applied of [1, 2, 2]) post(system, 'leaseTicker', { type: 'applied', term: term(applied), leases: [] });
  post(system, 'leaseTicker', { type: 'stopServing', term: term(2) });
  post(system, 'watchHub', { type: 'applied', changes: { index: 1, revision: 1, events: [] } });
  post(system, 'watchHub', { type: 'drain' });
  const { events } = inspection.frame();
  const reportOf = (name: string) => {
    const actor = ofType(events, '@xstate.actor').find((each) => each.name === name) ?? assert.fail(name);
    const isOfActor = ({ sessionId }: { readonly sessionId: string }): boolean => sessionId === actor.sessionId;
    const snapshots = [actor, ...ofType(events, '@xstate.snapshot').filter(isOfActor)];
    return {
      chart: (JSON.parse(actor.definition ?? '{}') as { initial?: string }).initial,
      modes: snapshots.map(({ snapshot }) => snapshot.value),
      steps: ofType(events, 'quorate.microstep')
        .filter(isOfActor)
        .map(({ event }) => event.type),
    };
  };
  assert.deepEqual(reportOf('leaseTicker'), {
    chart: 'inactive',
    modes: ['inactive', 'awaitingFirstEntry', 'timing', 'inactive'],
    steps: ['startServing', 'applied', 'applied', 'stopServing'],
  });
  assert.deepEqual(reportOf('watchHub'), { chart: 'serving', modes: ['serving', 'draining'], steps: ['drain'] });
  root.stop();
  await ports.kv.close();
});

test('the jobs of log and apply appear in the feed inside the released message `add`', () => {
  const jobs = { persist: 'log', trimLog: 'log', install: 'log', apply: 'apply', switch: 'apply' };
  for (const [type, actor] of Object.entries(jobs)) {
    assert.deepEqual(asFeedMessage(actor, { type }), { type: 'add', items: [{ type }] });
  }
});

test('a summary that throws is logged once and left out, and the others are still reported', () => {
  const summary = { queued: 0, facts: {} };
  class Intact {
    handle = () => undefined;
    summary = () => summary;
  }
  class Broken extends Intact {
    override summary = () => assert.fail('broken');
  }
  const actors = { peers: fromClass(Broken), beat: fromClass(Intact) };
  const invoke = (['peers', 'beat'] as const).map((src) => ({ src, systemId: src }));
  const { system } = createActor(setup({ actors }).createMachine({ invoke })).start();
  const logged: string[] = [];
  const logger = { error: (message: string) => void logged.push(message) };
  const collect = summaryCollector(system, testPorts({ logger }));
  const summaries = () => collect(() => true);
  assert.deepEqual([summaries(), summaries()], [{ beat: summary }, { beat: summary }]);
  assert.equal(logged.length, 1);
});
