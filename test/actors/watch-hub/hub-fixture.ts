/** The watch hub on a real store, with streams that record what they are sent. */
import assert from 'node:assert/strict';
import { createActor, fromCallback, fromTransition, setup } from 'xstate';
import { toText } from '../../../common/base/bytes.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { WatchCreate, WatchEvent, WatchMessage, WatchRequest } from '../../../common/api/watch-types.js';
import { clientHandlers } from '../../../actors/node/client-handlers.js';
import { failIn, post, type System } from '../../../actors/shared/messages/dispatch.js';
import type { WatchHubMessage } from '../../../actors/shared/messages/watch-hub.js';
import { summaryCollector } from '../../../actors/inspector/summaries.js';
import { watchHubActor } from '../../../actors/watch-hub/watch-hub.js';
import { defaultWatch } from '../../../common/api/default-requests.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { WatchStream } from '../../../transport/ports/client-api.js';
import { bytesOf, Driver, eagerClock, type Step } from '../../store/kv-steps.js';
import { silentLogger, startedAt, testInput, testPorts, testSettings } from '../test-ports.js';

/** An event of this key cannot be encoded. */
export const UNENCODABLE = 'unencodable';

function encode(events: readonly WatchEvent[]): readonly WatchEvent[] {
  if (events.some(({ event }) => toText(event.kv.key) === UNENCODABLE)) throw new RangeError('Invalid string length');
  return events;
}

export const create = (given: Partial<WatchCreate> = {}): WatchCreate => ({
  ...defaultWatch({ key: bytesOf('\0'), range_end: bytesOf('\0') }),
  ...given,
});

/** `commit`: what the member knew to be committed when it started. */
export async function openHub(commit = 0, logger = silentLogger) {
  let now_ms = 0;
  const ports = testPorts({ logger, clock: { ...eagerClock, now_ms: () => now_ms } });
  const { kv } = ports;
  await kv.open('store/0');
  const driver = new Driver(kv);
  const input = { ...testInput(ports, testSettings({ watch_progress_ms: 5_000 })), raft: startedAt(commit) };
  const raftContext = { needsSnapshot: false, incomingSnapshot: null as string | null };
  const raft = fromTransition((context) => context, raftContext);
  const toPeers: string[] = [];
  const peers = fromCallback(({ receive }) => receive(({ type }) => toPeers.push(type)));
  const actors = setup({ actors: { watchHub: watchHubActor, raft, peers } }).createMachine({
    invoke: [
      { src: 'raft', systemId: 'raft' },
      { src: 'peers', systemId: 'peers' },
      { src: 'watchHub', systemId: 'watchHub', input },
    ],
  });
  const actor = createActor(actors);
  actor.start();
  const system = actor.system as System;
  const deliver = (message: WatchHubMessage): void => post(system, 'watchHub', message);

  /** Writes, and notifies the hub unless the test delays or drops that. */
  const write = async (...operations: Step[]) => {
    const changes = await driver.runForWritten(...operations);
    return { changes, told: () => deliver({ type: 'applied', changes }) };
  };
  const run = async (...operations: Step[]): Promise<void> => (await write(...operations)).told();

  const open = (first: WatchCreate, window_bytes = 0, bytes = 10) => {
    const received: WatchMessage[] = [];
    let closed = false;
    let refused: string | null = null;
    const stream: WatchStream = {
      isOpen: true,
      isCongested: false,
      send: (message) => {
        if (closed) return 0;
        for (const { events } of message.responses) encode(events);
        received.push(message);
        return bytes;
      },
      beginResponse: () => {
        const events: WatchEvent[] = [];
        return {
          add: (more) => events.push(...encode(more)) * bytes,
          send: async ({ responses, ...rest }) => {
            await new Promise((resolve) => setImmediate(resolve));
            return stream.send({ ...rest, responses: responses.map((response) => ({ ...response, events })) });
          },
        };
      },
      refuse: (error) => (refused = error.message),
      close: () => (closed = true),
    };
    const listener = clientHandlers(system, ports, input.services).watching(
      stream,
      { create: first, window_bytes },
      ANONYMOUS,
    );
    return {
      stream,
      said: received,
      pending: (request: WatchRequest, principal = ANONYMOUS) => listener.received(request, principal),
      gone: () => listener.gone(),
      get isClosed() {
        return closed;
      },
      get refused() {
        return refused;
      },
      /** The revisions of all events so far, those before them in brackets. */
      revisions: () =>
        received
          .flatMap(({ responses }) => responses)
          .flatMap(({ events }) => events)
          .map(({ event, prev_kv }) =>
            prev_kv === null ? `${event.kv.mod_revision}` : `${event.kv.mod_revision}[${prev_kv.mod_revision}]`,
          ),
    };
  };
  return {
    kv,
    raft: raftContext,
    /** The types of the messages that the hub has sent to the peers actor. */
    toPeers,
    /** Applies without a flush. */
    apply: async (...operations: CommandBody[]) => {
      await driver.apply(...operations);
      deliver({ type: 'applied', changes: driver.changes });
    },
    run,
    write,
    deliver,
    open,
    summary: () =>
      summaryCollector(actor.system, ports)(() => true).watchHub ?? assert.fail('the hub offers no summary'),
    /** Ends the node's actors, as a full disk does. */
    fail: () => {
      actor.subscribe({ error: () => undefined });
      failIn(system, 'watchHub', 'tick')(new Error('no space'));
    },
    tick: (ms: number) => deliver({ type: 'tick', now_ms: (now_ms += ms) }),
    /** Lets what the store was asked for come back. */
    settle: async (turns = 100) => {
      for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
    },
  };
}
