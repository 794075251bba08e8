/** The picture of docs/architecture.md: where its boxes and arrows are, and which messages each arrow carries. */
import { inRaftWords } from '../../../common/compat/feed-names.js';
import type { ArrowId, End } from '../model/journey-steps.js';
import type { Point } from '../model/chart/layout.js';
import { type Member, nameOf } from '../model/member.js';
import { rateAt } from '../model/rate.js';
import { actorNamed } from './status.js';

export const picture = { width: 808, height: 490 };
export const box = { width: 176, height: 70 };

/** The columns and the rows. */
const left = 30;
const centre = 329;
const right = 628;
const first = 4;
const second = 141;
const third = 278;
const fourth = 415;

/** The top left corner of each main actor's box. */
export const actorBoxes = {
  requests: { x: left, y: second },
  raft: { x: centre, y: second },
  log: { x: right, y: second },
  peers: { x: right, y: first },
  apply: { x: centre, y: third },
  state: { x: right, y: third },
  leaseTicker: { x: left, y: third },
  watchHub: { x: centre, y: fourth },
} satisfies Record<string, Point>;

export const outsideBoxes = { clients: { x: left, y: first }, others: { x: centre, y: first } };

/** The other members' box is narrower on both sides, which leaves space for the long names of Raft's messages. */
export const insetOf = (name: End): number => (name === 'others' ? 20 : 0);

/** The free corner, where the last changes of state are listed. */
export const notesAt: Point = { x: centre + box.width + 40, y: fourth - 16 };

export interface Arrow {
  readonly from: End;
  readonly to: End;
  /** The arrow's main message, which is also shown while nothing flows. */
  readonly usual: string;
  readonly path: string;
  /** The position and alignment of the first of the label's two lines. */
  readonly label: Point & { readonly anchor: 'start' | 'middle' | 'end' };
}

type Course = Pick<Arrow, 'path' | 'label'>;

const boxes = { ...actorBoxes, ...outsideBoxes };
const line_px = 14;

/** An arrow between neighbours in a row. `offset` shifts it from their middle, and puts the text on that side. */
function across(from: End, to: End, offset = 0): Course {
  const a = boxes[from];
  const b = boxes[to];
  const [start, end] = a.x < b.x ? [a.x + box.width, b.x] : [a.x, b.x + box.width - insetOf(to)];
  const y = a.y + box.height / 2 + offset;
  const text_y = offset > 0 ? y + line_px + 1 : y - line_px - 7;
  return { path: `M${start} ${y}H${end}`, label: { x: (start + end) / 2, y: text_y, anchor: 'middle' } };
}

/** An arrow between neighbours in a column. `offset` shifts it from their middle. */
function along(from: End, to: End, offset = 0, text: 'left' | 'right' = offset < 0 ? 'left' : 'right'): Course {
  const a = boxes[from];
  const b = boxes[to];
  const [start, end] = a.y < b.y ? [a.y + box.height, b.y] : [a.y, b.y + box.height];
  const x = a.x + box.width / 2 + offset;
  const y = (start + end) / 2 - 3;
  return {
    path: `M${x} ${start}V${end}`,
    label: text === 'left' ? { x: x - 7, y, anchor: 'end' } : { x: x + 7, y, anchor: 'start' },
  };
}

/** An arrow from the top of a box in the middle column to a box diagonally above it. */
function upAndOver(from: End, to: End): Course {
  const a = boxes[from];
  const b = boxes[to];
  const side = a.x < b.x ? 1 : -1;
  const start = { x: a.x + box.width / 2 + side * 72, y: a.y };
  const end = { x: b.x + box.width / 2 - side * 72, y: b.y + box.height };
  const y = (start.y + end.y) / 2 + 8;
  const turn = side * 8;
  return {
    path: `M${start.x} ${start.y}V${y + 8}q0 -8 ${turn} -8H${end.x - turn}q${turn} 0 ${turn} -8V${end.y}`,
    label: { x: (start.x + end.x) / 2, y: y - line_px - 7, anchor: 'middle' },
  };
}

/** Clients reach the watch hub around the left edge. */
function around(): readonly [opened: Course, events: Course] {
  const top = first + box.height / 2;
  const bottom = fourth + box.height / 2;
  const x = (left + centre) / 2;
  return [
    {
      path: `M${left} ${top + 8}H24q-6 0 -6 6V${bottom - 16}q0 8 8 8H${centre}`,
      label: { x, y: bottom - 8 - line_px - 7, anchor: 'middle' },
    },
    {
      path: `M${centre} ${bottom + 8}H14q-10 0 -10 -10V${top + 2}q0 -10 10 -10H${left}`,
      label: { x, y: bottom + 8 + line_px + 1, anchor: 'middle' },
    },
  ];
}

const [opened, events] = around();

export const arrows: readonly Arrow[] = [
  { from: 'clients', to: 'requests', usual: 'arrived', ...along('clients', 'requests', -10) },
  { from: 'requests', to: 'clients', usual: 'answer', ...along('requests', 'clients', 10) },
  { from: 'clients', to: 'watchHub', usual: 'opened', ...opened },
  { from: 'watchHub', to: 'clients', usual: 'events', ...events },
  { from: 'requests', to: 'raft', usual: 'propose', ...across('requests', 'raft') },
  { from: 'raft', to: 'log', usual: 'persist', ...across('raft', 'log', -8) },
  { from: 'log', to: 'raft', usual: 'log.persisted', ...across('log', 'raft', 8) },
  { from: 'raft', to: 'peers', usual: 'send', ...upAndOver('raft', 'peers') },
  { from: 'log', to: 'peers', usual: 'send', ...along('log', 'peers', 10) },
  { from: 'peers', to: 'others', usual: 'appendEntries', ...across('peers', 'others') },
  { from: 'others', to: 'raft', usual: 'appendEntries', ...along('others', 'raft', 0, 'left') },
  { from: 'raft', to: 'apply', usual: 'apply', ...along('raft', 'apply') },
  { from: 'apply', to: 'requests', usual: 'applied', ...upAndOver('apply', 'requests') },
  { from: 'apply', to: 'leaseTicker', usual: 'applied', ...across('apply', 'leaseTicker') },
  { from: 'apply', to: 'state', usual: 'applied', ...across('apply', 'state') },
  { from: 'apply', to: 'watchHub', usual: 'applied', ...along('apply', 'watchHub') },
  { from: 'leaseTicker', to: 'requests', usual: 'propose', ...along('leaseTicker', 'requests', -22) },
  { from: 'requests', to: 'leaseTicker', usual: 'renew', ...along('requests', 'leaseTicker', -6, 'right') },
];

export const idOf = ({ from, to }: Arrow): ArrowId => `${from} ${to}`;

export interface Traffic {
  readonly message: string;
  readonly per_second: number;
}

/** Below this rate, a message no longer counts as flowing. */
const rate_min = 0.05;

/** The messages that flow along the arrow, its usual one first, and then the most frequent. */
export function trafficOf(member: Member, arrow: Arrow, at_ms: number): readonly Traffic[] {
  const flowing = allTraffic(member, arrow, at_ms).filter(({ per_second }) => per_second >= rate_min);
  const isUsual = ({ message }: Traffic): number => Number(message === arrow.usual);
  return flowing.sort((a, b) => isUsual(b) - isUsual(a) || b.per_second - a.per_second);
}

function allTraffic(member: Member, { from, to, usual }: Arrow, at_ms: number): readonly Traffic[] {
  const { requests, events: watched, answers, sent } = member.activity;
  if (from === 'clients' && to === 'requests') return [{ message: usual, per_second: rateAt(requests, at_ms) }];
  if (to === 'clients') return [{ message: usual, per_second: rateAt(from === 'watchHub' ? watched : answers, at_ms) }];
  if (to === 'others') return [...sent].map(([message, rate]) => ({ message, per_second: rateAt(rate, at_ms) }));
  const sender = from in outsideBoxes ? 'outside' : from;
  const received = [...(actorNamed(member, to)?.boxes.values() ?? [])];
  const fromSender = received.filter(({ sourceId }) => nameOf(member, sourceId) === sender);
  // Like clients' messages, ticks and the results of an actor's own reads have no sender, so filter them out.
  const wanted = fromSender.filter(({ letter }) => (from === 'clients' ? from_clients.has(letter) : letter !== 'tick'));
  // The inspector's health checks ask for the leases' times, and read like a client.
  const hasClients = rateAt(requests, at_ms) >= rate_min;
  const shown = wanted.filter(({ letter }) => letter !== 'times' && (hasClients || letter !== 'clientRead'));
  return shown.map((count) => ({
    // The log and apply actors get Raft's effects wrapped in `add`.
    message: count.letter === 'add' ? usual : inRaftWords({ type: count.letter }).type,
    per_second: rateAt(count, at_ms),
  }));
}

const from_clients: ReadonlySet<string> = new Set(['opened', 'received', 'gone']);
