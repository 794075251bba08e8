/** Merges the members' traffic into the rankings of users, clients and prefixes. */
import { fromName, toName } from '../api/ranges.js';
import type { ResultBody } from '../operations/registry.js';
import { printable, shownBytes } from '../text/escaping.js';
import { busiest, costOf, type Load, shareOf, totalOf } from './load.js';
import { foldPrefixes } from './prefixes.js';

export type MemberTraffic = ResultBody<'maintenance.traffic'>;

/** A member's answer, or why there is none. */
export type TrafficAnswer =
  { readonly member: string; readonly traffic: MemberTraffic } | { readonly member: string; readonly reason: string };

/** One of the names is the row's subject. The others say who or what has most of its load. All are safe to print. */
export interface TopRow extends Load {
  readonly user: string;
  readonly client: string;
  readonly prefix: string;
}

export interface Top {
  readonly window_ms: number;
  readonly estimated: boolean;
  readonly own_only: boolean;
  /** The members that have answered. */
  readonly members: readonly string[];
  readonly missing: readonly { readonly member: string; readonly reason: string }[];
  readonly total: Load;
  /** The busiest first. Each list adds up to the total. */
  readonly users: readonly TopRow[];
  readonly clients: readonly TopRow[];
  readonly prefixes: readonly TopRow[];
}

type Flow = MemberTraffic['flows'][number];

/** With more connections than this, a program's light connections share a row. It may reconnect for each request. */
const CONNECTIONS_MAX = 8;
const LIGHT_SHARE = 0.15;

export function mergeTraffic(answers: readonly TrafficAnswer[]): Top {
  const given = answers.filter((answer) => 'traffic' in answer);
  const named = nameClients(given.flatMap(({ traffic }) => traffic.flows));
  const flows = foldPrefixes(named).map((flow) => ({ ...flow, prefix: showPrefix(flow.prefix) }));
  return {
    window_ms: Math.round(Math.max(0, ...given.map(({ traffic }) => traffic.window_ms))),
    estimated: given.some(({ traffic }) => traffic.estimated),
    own_only: given.some(({ traffic }) => traffic.own_only),
    members: given.map(({ member }) => member),
    missing: answers.filter((answer) => 'reason' in answer),
    total: totalOf(flows),
    users: ranking(flows, 'user'),
    clients: ranking(flows, 'client'),
    prefixes: ranking(flows, 'prefix'),
  };
}

const ranking = (flows: readonly TopRow[], subject: 'user' | 'client' | 'prefix'): TopRow[] =>
  [...Map.groupBy(flows, (flow) => flow[subject]).values()]
    .map((group) => ({
      user: busiest(group, ({ user }) => user),
      client: busiest(group, ({ client }) => client),
      prefix: busiest(group, ({ prefix }) => prefix),
      ...totalOf(group),
    }))
    .sort((a, b) => costOf(b) - costOf(a));

function nameClients(all: readonly Flow[]): TopRow[] {
  const total = totalOf(all);
  return [...Map.groupBy(all, programOf)].flatMap(([program, flows]) => {
    const connections = Map.groupBy(flows, clientOf);
    return [...connections].flatMap(([own, group]) => {
      const isFolded = connections.size > CONNECTIONS_MAX && shareOf(totalOf(group), total) < LIGHT_SHARE;
      const client = printable(isFolded ? `${program} (many connections)` : own);
      return group.map((flow) => ({ ...flow, client, user: printable(flow.user), prefix: toName(flow.prefix) }));
    });
  });
}

export const clientOf = ({ name, address, connection }: Pick<Flow, 'name' | 'address' | 'connection'>): string =>
  `${name || 'unnamed'}${address && ` at ${address}`}${connection && ` #${connection}`}`;

/** Without process id, port and connection. */
const programOf = ({ name, address }: Flow): string =>
  clientOf({ name: name.replace(/\[\d+\]$/, ''), address: address.replace(/(\]|\.\d+):\d+$/, '$1'), connection: '' });

const showPrefix = (prefix: string): string => shownBytes(fromName(prefix), Infinity);
