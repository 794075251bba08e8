/** `archive list`: one line for each revision and each change of users or roles, oldest first. */
import type { StoreEvent } from '../../../../common/api/store-types.js';
import { rangeText } from '../../../../common/archive-coverage.js';
import { hex16 } from '../../../../common/base/bytes.js';
import type { ClusterId } from '../../../../common/raft-types.js';
import { grouped } from '../../../../common/text/amounts.js';
import { leadingZeroProblem, MomentError, momentText } from '../../../../common/text/moments.js';
import { parseTypedMoment } from '../../../../server/config/local-time.js';
import { realClock } from '../../../../server/system/clock.js';
import type { Archive } from '../../../../store/archive/archive.js';
import type { ArchiveSurvey, AuthChange, RevisionRange, Stamp } from '../../../../store/archive/types.js';
import { eventOfRecord, keyOfRecord } from '../../../../store/state/revision-record.js';
import type { Run } from '../../command-context.js';
import { badArguments, exitCodes } from '../../command-error.js';
import { quote } from '../../go-format/quote.js';
import type { Output } from '../../output/printer.js';
import type { Terminal } from '../../terminal/terminal.js';
import { refuseNegative } from '../history/arguments.js';
import { openArchive, requireIntact } from './open.js';

/** Small, because the archive already stores whatever a slow reader has not consumed yet. */
const BACKLOG_BYTES_MAX = 1024 * 1024;

export interface ListFlags {
  readonly prefix: string;
  readonly user: string;
  readonly since: string;
  readonly until: string;
  readonly limit: number;
  readonly clusterId: string;
}

interface Filter extends RevisionRange {
  readonly since_ms: number;
  readonly until_ms: number;
  /** As latin-1. */
  readonly prefix: string;
}

const PROGRESS_REVISIONS = 256;

export const list: Run<ListFlags> = async (context, words, flags) => {
  const { terminal } = context;
  const { user, limit } = flags;
  refuseNegative({ limit });
  const filter = filterOf(flags, terminal);
  const { archive, surveys, progress } = await openArchive(context, 'list', words, flags.clusterId);
  const print = await context.printer(listOutput);
  terminal.exitWhenOutputCloses(exitCodes.success);
  let read = 0;
  let listed = 0;
  let hasGap = false;
  const onGap = (gap: RevisionRange): void => {
    hasGap = true;
    terminal.complain(`The archive lacks ${rangeText(gap)}\n`);
  };
  for (const survey of surveys) {
    if (surveys.length > 1) terminal.complain(`Cluster ${hex16(survey.cluster)}:\n`);
    for await (const change of changesOf(archive, survey, filter, onGap)) {
      const { revision, time_ms } = change.stamp;
      read++;
      if (read % PROGRESS_REVISIONS === 0) progress('revision', revision, survey.archived.at(-1)?.last ?? revision);
      if (time_ms < filter.since_ms || time_ms > filter.until_ms) continue;
      if ((user !== '' && change.stamp.user !== user) || (filter.prefix !== '' && change.events.length === 0)) continue;
      if (limit > 0 && listed >= limit) {
        terminal.complain(`There are more changes: continue with --since ${revision}\n`);
        return requireIntact(surveys, hasGap);
      }
      print(change);
      terminal.flush();
      if (terminal.isBacklogged(BACKLOG_BYTES_MAX)) await terminal.drain();
      listed++;
    }
  }
  if (listed === 0) terminal.complain('No archived change matches\n');
  requireIntact(surveys, hasGap);
};

function filterOf({ since, until, prefix }: ListFlags, terminal: Terminal): Filter {
  const { revision: first = 0, time_ms: since_ms = -Infinity } = boundOf('--since', since, terminal);
  const { revision: last = Infinity, time_ms: until_ms = Infinity } = boundOf('--until', until, terminal);
  if (first > last || since_ms > until_ms) throw badArguments(`--since ${since} is later than --until ${until}`);
  return { first, last, since_ms, until_ms, prefix: Buffer.from(prefix).toString('latin1') };
}

function boundOf(flag: string, text: string, terminal: Terminal): { revision?: number; time_ms?: number } {
  if (text === '') return {};
  const ambiguity = leadingZeroProblem(text);
  if (ambiguity !== undefined) throw badArguments(`${flag} ${ambiguity}`);
  if (/^\d+$/.test(text)) return { revision: Number(text) };
  try {
    const time_ms = parseTypedMoment(text, realClock.wall_ms(), { future: flag === '--until' });
    terminal.complain(`${flag} is ${momentText(time_ms)}\n`);
    return { time_ms };
  } catch (error) {
    throw error instanceof MomentError ? badArguments(`${flag} ${error.message}`) : error;
  }
}

async function* changesOf(
  archive: Archive,
  { cluster, archived }: ArchiveSurvey,
  filter: Filter,
  onGap: (gap: RevisionRange) => void,
): AsyncGenerator<Listed> {
  const timed = await archive.rangeAround(cluster, filter.since_ms, filter.until_ms);
  const revisions = archive.revisions(cluster, {
    first: Math.max(filter.first, timed.first, archived[0]?.first ?? 1),
    last: Math.min(filter.last, timed.last, archived.at(-1)?.last ?? 0),
    onGap,
  });
  const auth = await archive.authChanges(cluster, filter.first, filter.last);
  const ofAuth = (stamp: AuthChange): Listed => ({ cluster, stamp, events: [], auth: stamp.text });
  for await (const stamp of revisions) {
    while ((auth[0]?.revision ?? Infinity) < stamp.revision) yield ofAuth(auth.shift() as AuthChange);
    const records = stamp.records.filter((record) => keyOfRecord(record).key.startsWith(filter.prefix));
    yield { cluster, stamp, events: records.map((record) => eventOfRecord(record, stamp.revision)) };
  }
  yield* auth.map(ofAuth);
}

interface Listed {
  readonly cluster: ClusterId;
  readonly stamp: Stamp;
  readonly events: readonly StoreEvent[];
  /** A change of users or roles, which has no events. */
  readonly auth?: string;
}

/** Quoted only if it needs escapes, so that no name can forge a line. */
function shown(text: string | Uint8Array): string {
  const quoted = quote(Buffer.from(text));
  return quoted.includes('\\') ? quoted : quoted.slice(1, -1);
}

function summaryOf(events: readonly StoreEvent[], hex: boolean): string {
  const parts = Object.entries({ put: 'put', delete: 'deleted' }).flatMap(([type, verb]) => {
    const some = events.filter((event) => event.type === type);
    if (some[0] === undefined) return [];
    const { kv, cause } = some[0];
    const key = hex ? Buffer.from(kv.key).toString('hex') : shown(kv.key);
    const keys = some.length === 1 ? key : `${grouped(some.length)} keys, ${key} …`;
    return `${verb} ${keys}${cause === 'user' ? '' : ` (${cause})`}`;
  });
  return parts.join('; ');
}

/** A line of `archive list`. */
const listOutput: Output<Listed> = {
  simple: ({ stamp: { revision, time_ms, late, user = '-' }, events, auth }, hex) => {
    const time = `${momentText(time_ms)}${late ? ' at the latest' : ''}`;
    return [[revision, time, shown(user), auth === undefined ? summaryOf(events, hex) : shown(auth)].join('  ')];
  },
  json: ({ cluster, stamp: { revision, time_ms, late, user }, events, auth }) => ({
    cluster_id: hex16(cluster),
    revision,
    time: new Date(time_ms).toISOString(),
    late,
    user,
    auth,
    events: events.map(({ type, kv: { key, value }, cause }) => ({
      type,
      key,
      ...(type === 'put' ? { value } : { cause }),
    })),
  }),
};
