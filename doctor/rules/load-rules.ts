/** Rules that name the clients that slow the cluster down, or fill it. */
import { toName } from '../../common/api/ranges.js';
import { fromText, toText } from '../../common/base/bytes.js';
import { costOf } from '../../common/traffic/load.js';
import type { TopRow } from '../../common/traffic/top.js';
import { counted, listed, percent, sizeText } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type ClusterView, highest, type Reported, type Rule, warning } from './cluster-view.js';
import { OVERLOADED } from './connection-rules.js';
import type { MemberAnswer } from './examination.js';
import { hasHeavyTraffic, isCongested } from './neighbour-rules.js';

/** A lighter load does not explain a slow cluster. Loads are in the unit of `costOf`. */
const HEAVY_LOAD = 500;
/** The busiest client is reported from this load on, or from LIGHT_LOAD on in a slow cluster. */
const NOTABLE_LOAD = 100;
const LIGHT_LOAD = 5;
/** This many watchers are a heavy load even if their events are small. */
const MANY_WATCHERS = 1_000;
const SLOW_READ_MS = 100;
/** A read may go to a member at another site, on to the leader, and from there to a quorum. */
const READ_ROUND_TRIPS = 3;
const BUSY_LOOP_MS = 50;
const CLIENTS_SHOWN = 3;
const FULL_SOON_MS = 15 * 60_000;
const FILLING_SHARE = 0.1;
export const QUOTA_WARNING_SHARE = 0.8;

const STOP_PROGRAM = 'Stop the program that causes the load, or slow it down.';
const SEE_TOP = 'Run `quoratectl top` to see all clients, users and prefixes.';
export const SET_LIMITS = "Limit the program's prefix or user with --limits-file (docs/sharing-a-cluster.md).";

/** The names are empty for a viewer who may not see them. */
const who = ({ client, user }: TopRow): string =>
  `${client ? `client "${client}"` : 'one client'}${user && ` of user "${user}"`}`;
const where = ({ prefix }: TopRow): string => prefix && `, mostly under "${prefix}"`;

function activityOf(row: TopRow): string {
  const counts = { 'writes/s': row.writes, 'reads/s': row.reads, watchers: row.watchers, 'rejected/s': row.refusals };
  const figures = Object.entries(counts).flatMap(([unit, count]) => (count < 1 ? [] : `${Math.round(count)} ${unit}`));
  const sizes = `sends ${sizeText(row.bytes_in)}/s, receives ${sizeText(row.bytes_out)}/s`;
  const scansMost = row.bytes_scanned > row.bytes_in + row.bytes_out;
  const scans = scansMost ? [`makes the members scan ${sizeText(row.bytes_scanned)}/s`] : [];
  return `${who(row)}: ${[...figures, sizes, ...scans].join(', ')}${where(row)}`;
}

/** Evidence that requests are delayed. */
function delaysOf({ own, leader, has_read, read_ms = 0 }: ClusterView): readonly string[] {
  const loops = own.map(({ status }) => ({ name: status.name, ms: status.vitals?.event_loop_delay_p99_ms ?? 0 }));
  const { name, ms = 0 } = highest(loops, (loop) => loop.ms) ?? {};
  const distance_ms = Math.max(0, ...(leader?.status.peers ?? []).map(({ round_trip_ms }) => round_trip_ms));
  const isReadSlow = read_ms - READ_ROUND_TRIPS * distance_ms >= SLOW_READ_MS;
  return [
    ...(!has_read && leader !== undefined ? ['A test read timed out.'] : []),
    ...(isReadSlow ? [`A test read took ${durationText(read_ms)}.`] : []),
    ...(ms >= BUSY_LOOP_MS ? [`The event loop delay of ${name} is ${durationText(ms)} (p99).`] : []),
  ];
}

/** Blames a client, or else a user or a prefix: a program with many processes has no single busy client. */
function causeOf({ total, clients, users, prefixes }: NonNullable<ClusterView['top']>): string {
  const hasMost = (row: TopRow): boolean => costOf(row) > costOf(total) / 2;
  const share = (row: TopRow): string => `${percent(costOf(row), costOf(total))} of the load`;
  const client = clients.find(hasMost);
  const user = users.find(hasMost);
  const prefix = prefixes.find(hasMost);
  if (client) return `${who(client)} causes ${share(client)}${where(client)}`;
  if (user?.user) return `user "${user.user}" causes ${share(user)}${where(user)}`;
  if (prefix?.prefix) return `the clients of "${prefix.prefix}" cause ${share(prefix)}`;
  return 'many clients cause a heavy load together';
}

const isOverloaded = ({ status }: MemberAnswer): boolean => status.queue?.overloaded === true;

export const hasOverload = ({ own }: ClusterView): boolean => own.some(isOverloaded);

const busiestOf = (top: NonNullable<ClusterView['top']>): readonly string[] => [
  ...top.clients
    .slice(0, CLIENTS_SHOWN)
    .filter((row) => costOf(row) >= costOf(top.total) / 100)
    .map(activityOf),
  `These are ${top.estimated ? 'estimates' : 'averages'} for the last ${durationText(top.window_ms)}.`,
];

function backlogOf({ status: { name, queue } }: MemberAnswer): string {
  const { waiting = 0, clients = 0, shed = 0 } = queue ?? {};
  const backlog = `${counted(waiting, 'request')} of ${counted(clients, 'client')} in its queue`;
  return `${name} has ${backlog}, and has rejected ${counted(shed, 'request')} since its start.`;
}

export const overloaded: Rule = ({ own, top }) => {
  const members = own.filter(isOverloaded);
  if (members.length === 0) return [];
  const names = members.map(({ status }) => status.name);
  const what = `${listed(names)} ${names.length === 1 ? 'is' : 'are'} overloaded`;
  return warning('overloaded', top === undefined ? `${what}.` : `${what}, and ${causeOf(top)}.`, {
    members: names,
    evidence: [...members.map(backlogOf), ...(top === undefined ? [] : busiestOf(top))],
    remedy: [
      SEE_TOP,
      STOP_PROGRAM,
      SET_LIMITS,
      'If this load is normal, give the members more CPU (docs/planning.md).',
    ],
  });
};

const tooBusy = warning('busy-client', 'The leader responds too slowly to be checked.', {
  evidence: ['It is still the leader, and has served a request.'],
  remedy: [OVERLOADED, STOP_PROGRAM, SET_LIMITS],
});

/** `symptoms` are the rules about disks, event loops and links, all of which a flood slows down. */
export const busyClient =
  (symptoms: readonly Rule[]): Rule =>
  (view) => {
    const { top } = view;
    if (hasOverload(view) || (isCongested(view) && !hasHeavyTraffic(view))) return [];
    if (view.is_serving && (view.is_unfinished || !view.has_read)) return tooBusy;
    if (top === undefined || (costOf(top.total) < HEAVY_LOAD && top.total.watchers < MANY_WATCHERS)) return [];
    const delays = delaysOf(view);
    const hasSymptoms = symptoms.some((rule) => rule(view).length > 0);
    if (delays.length === 0 && !hasSymptoms) return [];
    return warning('busy-client', `Requests are slow, and ${causeOf(top)}.`, {
      evidence: [
        ...busiestOf(top),
        ...delays,
        ...(hasSymptoms ? ['Load also slows disks, event loops and links, so reduce it first.'] : []),
      ],
      remedy: [SEE_TOP, STOP_PROGRAM, SET_LIMITS],
    });
  };

/** The bytes that a client stores each second. Reads and refused writes send bytes too, but store none. */
const storedBy = ({ bytes_in, writes, reads, refusals }: TopRow): number =>
  (bytes_in * Math.max(0, writes - refusals)) / (writes + reads || 1);

/** The largest prefix's main writer. Writers of other prefixes must not be blamed once that program has stopped. */
export function mainWriter({ top }: ClusterView, { report }: Reported): readonly string[] {
  const [largest] = report.prefixes;
  const name = largest && toText(largest.prefix);
  const writers = top?.clients.filter(({ writes, prefix }) => writes > 0 && name && prefix.startsWith(name));
  const writer = highest(writers ?? [], ({ bytes_in }) => bytes_in);
  return writer === undefined ? [] : [`The largest prefix is still being written by ${activityOf(writer)}`];
}

/** How many more bytes the `bytes` limits let a client store under its main prefix. */
function capacityOf({ usage }: MemberAnswer, { prefix }: TopRow): number {
  const isBelow = (scope: Uint8Array): boolean =>
    scope.length > 0 && toName(fromText(prefix)).startsWith(toName(scope));
  const capacities = (usage?.rows ?? [])
    .filter(({ kind, scope }) => kind === 'prefix' && isBelow(scope))
    .flatMap(({ uses }) => uses.filter(({ name, limit }) => name === 'bytes' && limit >= 0))
    .map(({ limit, used }) => Math.max(0, limit - used));
  return Math.min(...capacities);
}

/** Warns before QUOTA_WARNING_SHARE is reached, because a runaway writer passes that threshold within seconds. */
export const fillingUp: Rule = ({ top, leader }) => {
  const writer = highest(top?.clients ?? [], storedBy);
  if (top === undefined || writer === undefined || leader === undefined) return [];
  const { db_size_in_use: used, db_size_quota: quota } = leader.status;
  if (used < FILLING_SHARE * quota || used >= QUOTA_WARNING_SHARE * quota) return [];
  const storable = (row: TopRow): number => Math.min(capacityOf(leader, row), (storedBy(row) * FULL_SOON_MS) / 1_000);
  if (top.clients.reduce((sum, row) => sum + storable(row), 0) < quota - used) return [];
  const left_ms = (1_000 * (quota - used)) / top.clients.reduce((sum, row) => sum + storedBy(row), 0);
  return warning('filling-up', `The quota may be full in ${durationText(left_ms)}, mostly because of ${who(writer)}.`, {
    evidence: [activityOf(writer), `${sizeText(used)} of ${sizeText(quota)} is used.`],
    remedy: [STOP_PROGRAM, SET_LIMITS],
  });
};

/** Names the busiest client without blaming it. In a slow cluster a light load counts too. */
export function busiestClient(view: ClusterView): readonly string[] {
  const least = delaysOf(view).length > 0 ? LIGHT_LOAD : NOTABLE_LOAD;
  const row = view.top?.clients[0];
  return row === undefined || costOf(row) < least ? [] : [`the busiest is ${activityOf(row)}`];
}
