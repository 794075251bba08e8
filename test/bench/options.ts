/** The flags of `npm run bench`. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { operations, watchingParts } from './cases.js';
import type { Case, Operation, Plan, WatchingPart } from './cases.js';
import { type ElectionRow, electionRows } from './election/rows.js';
import { headlineCase, headlineCases, tailCase } from './headline/cases.js';
import { FLOOR, type HeadlineOptions } from './headline/headline.js';
import { ROUNDS_MIN } from './headline/ratios.js';
import { type SlowDiskOptions, slowDiskRows } from './slow-disk/slow-disk.js';
import { type Layout, layouts } from '../process/sites/cluster.js';
import { type SiteRow, siteRows } from '../process/sites/rows.js';

/** Beside the operations: the parts of a run that have their own kind of result. */
const parts = [...watchingParts, 'delay', 'election', 'bulk', 'big', 'calls'] as const;
/** These run only if `--only` names them. */
const namedParts = [
  'headline',
  'tail',
  'slow-disk',
  'kubernetes',
  'crash',
  'start',
  'join',
  'backup',
  'rewind',
  'memory',
  'auth',
  'hop',
  'followers',
  'overload',
  'tasks',
  'workflows',
  'jetstream',
  'http2',
  'limits',
  'replica',
  'archive',
  'sites',
  'three-sites',
  'soak',
];
/** These flags leave out or change cases that the docs show. */
const notWithWrite = ['rows', 'syncs', 'layouts', 'members', 'leases', 'beside', 'quick'] as const;

const headlineRows = headlineCases.map(({ name }) => name);
const rowNames = [
  ...new Set([...headlineRows, ...slowDiskRows, ...electionRows.map(({ name }) => name), ...Object.keys(siteRows)]),
];

const SYNCS_MS = '2,8';
const HEADLINE_ROUNDS = '10';
const wholeRun = { seconds: '5', elections: '20', connections: undefined };
const quickRun = { seconds: '2', elections: '5', connections: '1' };

export interface SitesOptions {
  readonly rows: readonly SiteRow[];
  readonly layouts: readonly Layout[];
  readonly members: number;
  readonly rounds: number;
  readonly isShort: boolean;
}

export interface BenchOptions {
  readonly plan: Plan;
  readonly cases: readonly Case[];
  readonly rounds: number;
  readonly watching: readonly WatchingPart[];
  /** In place of as many as the table has; 0: not given. */
  readonly manyLeases: number;
  readonly delay: boolean;
  /** Kills in each of `electionRows`. */
  readonly elections: number;
  readonly electionRows: readonly ElectionRow[];
  /** 0 unless `--only` names `soak`. */
  readonly soak_minutes: number;
  /** 0: not this part. */
  readonly big_keys: number;
  readonly bulk_keys: number;
  /** 0 unless `--only` names `crash`. */
  readonly crash_keys: number;
  /** 0 unless `--only` names `start`. */
  readonly start_keys: number;
  /** 0 unless `--only` names `join`. */
  readonly join_keys: number;
  /** One run for each; empty unless `--only` names `backup`. */
  readonly backup_keys: readonly number[];
  /** Empty unless `--only` names `auth`. */
  readonly auth_cases: readonly Case[];
  readonly limits: boolean;
  readonly archive: boolean;
  readonly rewind_keys: number;
  readonly memory_keys: number;
  readonly replica_keys: number;
  /** Empty unless `--only` names `hop`. */
  readonly hop_cases: readonly Case[];
  /** Without rows unless `--only` names `sites`. */
  readonly sites: SitesOptions;
  readonly threeSites: boolean;
  readonly followers: boolean;
  readonly overload: boolean;
  readonly tasks: boolean;
  readonly workflows: boolean;
  readonly jetstream: boolean;
  readonly http2: boolean;
  readonly calls: boolean;
  /** Without cases unless `--only` names `headline`. */
  readonly headline: HeadlineOptions;
  /** Without cases unless `--only` names `tail`. */
  readonly tail: HeadlineOptions;
  /** Without rows unless `--only` names `slow-disk`. */
  readonly slowDisk: SlowDiskOptions;
  /** 0 unless `--only` names `kubernetes`. */
  readonly pods: number;
  readonly restarts: number;
  /** In place of what each system takes by itself. */
  readonly connections: number | undefined;
  readonly systems: readonly string[] | undefined;
  readonly write: boolean;
  /** `--write` alone, or with `--resume`: every part is measured, each with settings of its own. */
  readonly sitting: 'new' | 'resumed' | undefined;
  /** In place of timing the disk. */
  readonly sync_ms: number | undefined;
}

const flags = {
  seconds: { type: 'string' },
  rounds: { type: 'string' },
  callers: { type: 'string' },
  elections: { type: 'string' },
  rows: { type: 'string' },
  layouts: { type: 'string' },
  members: { type: 'string' },
  minutes: { type: 'string', default: '60' },
  keys: { type: 'string', default: '1000000' },
  restarts: { type: 'string', default: '3' },
  connections: { type: 'string' },
  leases: { type: 'string' },
  pods: { type: 'string', default: '1000' },
  syncs: { type: 'string' },
  beside: { type: 'string' },
  only: { type: 'string' },
  skip: { type: 'string' },
  systems: { type: 'string' },
  quick: { type: 'boolean', default: false },
  write: { type: 'boolean', default: false },
  resume: { type: 'boolean', default: false },
  'sync-ms': { type: 'string' },
} as const;

export function readOptions(args: readonly string[] = process.argv.slice(2)): BenchOptions {
  const { values: given } = parseArgs({ options: flags, args: [...args] });
  const values = { ...(given.quick ? quickRun : wholeRun), rounds: '1', ...given };
  const seconds = whole('seconds', values.seconds);
  const names = [...operations, ...parts];
  const only = values.only === 'none' ? [] : listed('only', values.only, [...names, ...namedParts]);
  const rows = listed('rows', values.rows, rowNames) ?? rowNames;
  const skip = listed('skip', values.skip, names);
  const chosen = names.filter((name) => (only === undefined || only.includes(name)) && !skip?.includes(name));
  const casesOf = (operation: Operation): Case[] => {
    const preset = values.quick && operation !== 'put' && operation !== 'get' ? '100' : '1,10,100,1000';
    return (values.callers ?? preset).split(',').map((text) => ({ operation, callers: whole('callers', text) }));
  };
  const systems = values.systems ?? (values.only === 'backup' || values.only === 'start' ? 'quorate,etcd' : undefined);
  const unfit = values.write && notWithWrite.find((flag) => given[flag]);
  if (unfit) refuse(`--write records whole parts, and --${unfit} changes their cases: leave out one of the two`);
  return {
    plan: { warm_seconds: Math.min(2, seconds / 2), seconds, keys: 10_000, value_bytes: 256 },
    cases: operations.filter((operation) => chosen.includes(operation)).flatMap(casesOf),
    rounds: whole('rounds', values.rounds),
    watching: watchingParts.filter((part) => chosen.includes(part)),
    manyLeases: values.leases === undefined ? 0 : whole('leases', values.leases),
    delay: chosen.includes('delay'),
    elections: whole('elections', values.elections),
    electionRows: chosen.includes('election') ? electionRows.filter(({ name }) => rows.includes(name)) : [],
    soak_minutes: only?.includes('soak') ? whole('minutes', values.minutes) : 0,
    big_keys: chosen.includes('big') ? whole('keys', values.keys) : 0,
    bulk_keys: chosen.includes('bulk') ? Math.ceil(whole('keys', values.keys) / 4) : 0,
    crash_keys: only?.includes('crash') ? Math.ceil(whole('keys', values.keys) / 10) : 0,
    start_keys: only?.includes('start') ? whole('keys', values.keys) : 0,
    rewind_keys: only?.includes('rewind') ? whole('keys', values.keys) : 0,
    memory_keys: only?.includes('memory') ? whole('keys', values.keys) : 0,
    replica_keys: only?.includes('replica') ? whole('keys', values.keys) : 0,
    join_keys: only?.includes('join') ? whole('keys', values.keys) : 0,
    backup_keys: only?.includes('backup') ? values.keys.split(',').map((text) => whole('keys', text)) : [],
    auth_cases: only?.includes('auth') ? [...casesOf('get'), ...casesOf('put')] : [],
    archive: only?.includes('archive') === true,
    limits: only?.includes('limits') === true,
    hop_cases: only?.includes('hop') ? [...casesOf('put'), ...casesOf('get')] : [],
    sites: {
      rows: only?.includes('sites') ? rows.filter((row): row is SiteRow => row in siteRows) : [],
      layouts: layouts.filter((layout) => listed('layouts', values.layouts, layouts)?.includes(layout) ?? true),
      members: Number(listed('members', values.members, ['3', '5'])?.[0] ?? 3),
      rounds: whole('rounds', values.rounds),
      isShort: values.quick,
    },
    followers: only?.includes('followers') === true,
    tasks: only?.includes('tasks') === true,
    workflows: only?.includes('workflows') === true,
    jetstream: only?.includes('jetstream') === true,
    overload: only?.includes('overload') === true,
    http2: only?.includes('http2') === true,
    threeSites: only?.includes('three-sites') === true,
    calls: chosen.includes('calls'),
    ...partsInRounds(only ?? [], rows, given),
    pods: only?.includes('kubernetes') ? whole('pods', values.pods) : 0,
    restarts: whole('restarts', values.restarts),
    connections: values.connections === undefined ? undefined : whole('connections', values.connections),
    // `door` is another name for `etcd-api`.
    systems:
      only?.length === 0
        ? []
        : listed('systems', systems?.replace('door', 'etcd-api'), ['quorate', 'etcd-api', 'etcd', 'jetstream']),
    write: values.write,
    sitting: sittingOf(args),
    sync_ms: values['sync-ms'] === undefined ? undefined : milliseconds('sync-ms', values['sync-ms']),
  };
}

function partsInRounds(
  only: readonly string[],
  rows: readonly string[],
  given: { readonly rounds?: string; readonly beside?: string; readonly syncs?: string; readonly write: boolean },
): Pick<BenchOptions, 'headline' | 'tail' | 'slowDisk'> {
  const rounds = whole('rounds', given.rounds ?? HEADLINE_ROUNDS);
  const rowsOf = (part: string, known: readonly string[]): readonly string[] => {
    if (!only.includes(part)) return [];
    const chosen = known.filter((name) => rows.includes(name));
    if (chosen.length === 0) refuse(`--rows names no row of ${part}, which has ${known.join(', ')}`);
    return chosen;
  };
  const part = ['headline', 'tail', 'slow-disk'].find((name) => only.includes(name));
  if (part !== undefined && given.write && rounds < ROUNDS_MIN) {
    refuse(`--write needs at least ${ROUNDS_MIN} rounds of ${part}, but --rounds is ${rounds}`);
  }
  if (given.syncs !== undefined && !only.includes('slow-disk')) refuse('--syncs needs --only slow-disk');
  if (given.beside !== undefined && part === undefined) refuse('--beside needs --only headline, tail or slow-disk');
  const beside = given.beside?.split(',').map(otherSystem) ?? [];
  const syncs_ms = (given.syncs ?? SYNCS_MS).split(',').map((text) => milliseconds('syncs', text));
  return {
    headline: { cases: rowsOf('headline', headlineRows).map(headlineCase), rounds, beside },
    tail: { cases: only.includes('tail') ? [tailCase] : [], rounds, beside },
    slowDisk: { rows: rowsOf('slow-disk', slowDiskRows), syncs_ms, rounds, beside, isRequired: given.write },
  };
}

function sittingOf(args: readonly string[]): BenchOptions['sitting'] {
  const words = args.toSorted().join(' ');
  if (words === '--write') return 'new';
  if (words === '--resume --write') return 'resumed';
  if (args.includes('--resume')) refuse('--resume goes on with a run of all parts: give it with --write alone');
  return undefined;
}

function milliseconds(flag: string, text: string): number {
  if (!/^\d+(\.\d+)?$/.test(text)) refuse(`--${flag}: ${JSON.stringify(text)} is not a number such as 0.1`);
  return Number(text);
}

function listed(flag: string, text: string | undefined, known: readonly string[]): readonly string[] | undefined {
  if (text === undefined) return undefined;
  const names = text.split(',');
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) refuse(`--${flag}: ${JSON.stringify(unknown)} is none of ${known.join(', ')}`);
  return names;
}

function otherSystem(text: string): string {
  if (text === FLOOR) return text;
  if (!existsSync(join(text, 'dist/bundle/quorate.js'))) {
    refuse(`--beside: ${JSON.stringify(text)} is neither ${FLOOR} nor the directory of a built clone of Quorate`);
  }
  return resolve(text);
}

function whole(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) refuse(`--${flag}: ${JSON.stringify(text)} is not a whole number from 1 on`);
  return Number(text);
}

function refuse(what: string): never {
  process.stderr.write(`bench: ${what}\n`);
  process.exit(2);
}
