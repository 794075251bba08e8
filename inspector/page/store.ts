/** The page's state and selection: the feed fills it, and the components draw and change it. */
import type { Drill, InspectionFrame } from '../../common/api/inspection.js';
import type { DrillAnswer, FeedMessage, PutAnswer } from '../feed.js';
import { readRecordedLine } from './model/feed.js';
import { createFreshnessTracker, mayBeCutOff, member_silent_ms } from './model/freshness.js';
import { createRecording, type Recording } from './model/recording.js';
import { EventLog } from './model/event-log.js';
import { requestDrill, requestPut } from './orders.js';
import { createScreen, type Known, type View } from './view.js';

export interface PageStore {
  readonly subscribe: (listener: () => void) => () => void;
  readonly view: () => View;
  readonly recording: Recording;
  readonly eventLog: EventLog;
  readonly receive: (message: FeedMessage, bytes: number) => void;
  /** Records whether the browser is connected to the inspector's server. */
  readonly connected: (isConnected: boolean) => void;
  /** The page has closed the feed, so the silence that follows is not reported as a failure. */
  readonly suspend: () => void;
  /** Redraws the page because time has passed, so that the ages on it stay correct. */
  readonly passed: () => void;
  readonly goTo: (at_ms: number) => void;
  readonly goLive: () => void;
  /** Shows the frames of a recorded file instead of the live cluster. */
  readonly open: (name: string, lines: AsyncIterable<string>) => Promise<void>;
  /** Returns from a recorded file to the live cluster. */
  readonly leaveFile: () => void;
  readonly drill: (member: string, drill: Drill, for_ms: number) => Promise<DrillAnswer>;
  /** Writes the inspector's own key. */
  readonly put: () => Promise<PutAnswer>;
}

/** After this many frames, the event log is trimmed to the span of the recording. */
const forget_every_frames = 200;

const nothing = (): Known => ({
  recording: createRecording(),
  eventLog: new EventLog(),
  freshness: createFreshnessTracker(),
  file: null,
  cluster: '',
  caller: undefined,
  heard: [],
  at_ms: null,
  trouble: undefined,
  examined: null,
  frames: 0,
});

export function createPageStore(fetcher: typeof fetch): PageStore {
  // The feed is still recorded while a file is open, because it sends the initial state only once.
  const live = nothing();
  let known = live;
  /** When the first message after a break in the feed arrived. */
  let resumed_ms = -Infinity;
  const screen = createScreen(() => known);
  return {
    subscribe: screen.subscribe,
    view: screen.view,
    get recording() {
      return known.recording;
    },
    get eventLog() {
      return known.eventLog;
    },
    receive(message, bytes) {
      if (live.freshness.at(performance.now()).state === 'broken') resumed_ms = performance.now();
      live.freshness.received(message, performance.now());
      if (message.kind === 'members') receiveInto(live, message, performance.now() - resumed_ms);
      else if (message.kind === 'frame') add(live, message.frame, bytes);
      else if (message.kind === 'skipped') live.recording.skip(message.frames);
      else if (message.kind === 'diagnosis') live.examined = { ...message, at_ms: performance.now() - message.age_ms };
      else live.trouble = message;
      if (known === live) screen.changed();
    },
    connected(isConnected) {
      live.freshness.connected(isConnected);
      if (!isConnected) live.eventLog.suspend();
      // A new feed reports a problem that persists, but does not report that an earlier one has ended.
      if (isConnected) live.trouble = undefined;
      if (known === live) screen.changed();
    },
    suspend() {
      live.freshness.suspend();
      live.eventLog.suspend();
    },
    passed() {
      if (known === live) screen.changed();
    },
    goTo(at_ms) {
      const { from_ms, to_ms } = known.recording.span;
      known.at_ms = Math.min(to_ms, Math.max(from_ms, at_ms));
      screen.show();
    },
    goLive() {
      known.at_ms = null;
      screen.show();
    },
    async open(name, lines) {
      known = await readFile(name, lines);
      screen.show();
    },
    leaveFile() {
      known = live;
      screen.show();
    },
    drill: (member, drill, for_ms) => requestDrill(fetcher, member, drill, for_ms),
    put: () => requestPut(fetcher),
  };
}

function add(known: Known, frame: InspectionFrame, bytes: number): void {
  known.recording.add(frame, bytes);
  known.eventLog.add(frame);
  known.frames += 1;
  if (known.frames % forget_every_frames === 0) known.eventLog.forget(known.recording.span.from_ms);
}

async function readFile(name: string, lines: AsyncIterable<string>): Promise<Known> {
  const read = { ...nothing(), file: name, cluster: 'recorded' };
  let number = 0;
  for await (const line of lines) {
    number++;
    if (line.trim() === '') continue;
    const frame = readRecordedLine(line, number);
    // A file has only frames, so a silence shows only in their times.
    const { roles, until_ms } = read.eventLog.of(frame.member);
    if (roles.at(-1)?.role && frame.at_ms - until_ms > member_silent_ms) read.eventLog.gap(frame.member);
    add(read, frame, line.length);
  }
  if (read.recording.size.frames === 0) throw new Error(`${name} contains no recorded events`);
  const heard = read.eventLog.members.map((member) => ({ name: member, heard: true, silent_ms: 0, drill: false }));
  return { ...read, heard, at_ms: read.recording.span.to_ms };
}

function receiveInto(
  known: Known,
  message: Extract<FeedMessage, { readonly kind: 'members' }>,
  unbroken_ms: number,
): void {
  known.cluster = message.cluster;
  known.caller = message.caller;
  known.heard = message.members;
  const { to_ms } = known.recording.span;
  // After a break in the feed, the members' reports need a moment to arrive again.
  if (to_ms === 0 || unbroken_ms < member_silent_ms) return;
  if (mayBeCutOff(message.members)) return known.eventLog.suspend();
  const now = known.recording.now();
  // A silence begins with the last report, and not when it is noticed.
  for (const { name, heard } of message.members) {
    known.eventLog.heard(name, heard, heard ? to_ms : (now.get(name)?.at_ms ?? to_ms));
  }
}
