/**
 * Reads what only the members' archives (`--archive`) know: the revision at a time, and the *stamp* of a change, which
 * is its time and its author. If the member that responds does not know them, the others are asked.
 */
import { isDate } from '../../common/base/realms.js';
import { badRequest, isRefusal, noArchive, QuorateError } from '../../common/api/errors.js';
import { MomentError, parseMoment } from '../../common/text/moments.js';
import { describe } from '../arguments/kinds.js';
import type { Connection } from '../connection/connection.js';
import type { KeyChange, Moment, RevisionAtResponse } from '../history-types.js';
import { call } from '../operation-call.js';
import type { CallOptions, Kv } from '../types.js';

/** How long another member is given for the stamps of a page. */
const STAMPS_TIMEOUT_MS = 500;
/** How long another member is given to find the revision at a time. */
const REVISION_TIMEOUT_MS = 5_000;
/** Once it is found that no member has an archive, the members are not asked for stamps for this long. */
const NO_ARCHIVE_MS = 10_000;

/** When each connection last found that no member has an archive. */
const noArchiveFoundAt = new WeakMap<Connection, number>();

const lacksArchive = (error: unknown): boolean => (error as Error).message === noArchive().message;

function timeOf(moment: Moment, now_ms: number): Date {
  const text = isDate(moment) ? (moment.toJSON() ?? 'Invalid Date') : moment;
  if (typeof text !== 'string')
    throw badRequest(`client: the time is ${describe(text)}; it must be a Date or a string`);
  try {
    return new Date(parseMoment(text, now_ms));
  } catch (error) {
    throw error instanceof MomentError ? badRequest(`client: ${error.message}`) : error;
  }
}

/** The options for one call to each member. Empty if the caller chose a member, or the members cannot be listed. */
async function optionsForEachMember(connection: Connection, given: CallOptions, timeout_ms: number, except?: bigint) {
  if (given.member !== undefined) return [];
  const allowed_ms = timeout_ms + connection.state.queues.round_trip_timeout_ms;
  const options = { ...given, timeoutMs: Math.min(given.timeoutMs || Infinity, allowed_ms) };
  const list = await call(connection, 'cluster.list', { linearizable: false }, options).catch(() => undefined);
  const members = list?.members.filter(({ id, name, isLearner }) => id !== except && name !== '' && !isLearner) ?? [];
  return members.map(({ name }) => ({ ...options, member: name }));
}

/** The revision that the store had at a moment. */
export async function revisionAt(
  connection: Connection,
  moment: Moment,
  given?: CallOptions,
): Promise<RevisionAtResponse> {
  const time = timeOf(moment, connection.state.clock.wall_ms());
  const request = async (options: CallOptions | undefined) => {
    const { header, revisionThen } = await call(connection, 'kv.revision', { time_ms: time.getTime() }, options);
    return { header, revision: revisionThen, time };
  };
  try {
    return await request(given);
  } catch (error) {
    const othersMayKnow = (error as QuorateError).code === 'FailedPrecondition';
    if (!othersMayKnow || isRefusal(error)) throw error;
    const members = await optionsForEachMember(connection, { ...given }, REVISION_TIMEOUT_MS);
    return Promise.any(members.map(request)).catch(({ errors }: { errors: QuorateError[] }) => {
      // The error of a member with an archive says more than the error of a member without one.
      const failures = [error as QuorateError, ...errors].filter((each) => !lacksArchive(each));
      throw failures.find(({ code }) => code === 'FailedPrecondition') ?? failures[0] ?? noArchive();
    });
  }
}

/** Whether `at` names a time. A string of digits does not: it is a mistyped revision, and is rejected as such. */
export const isMoment = (at: number | Moment | undefined): at is Moment =>
  isDate(at) || (typeof at === 'string' && /\D/.test(at));

export const toRevision = async (kv: Kv, at: number | Moment, options: CallOptions): Promise<number> =>
  isMoment(at) ? (await kv.revisionAt(at, options)).revision : at;

/** One page of a key's changes, with the stamps that the responding member has. */
export async function readPage(
  connection: Connection,
  body: { readonly key: Uint8Array; readonly revision: number; readonly limit: number },
  options: CallOptions | undefined,
) {
  const page = await call(connection, 'kv.history', body, options);
  const events = page.events.map(({ timeMs, ...change }): KeyChange =>
    timeMs === undefined ? change : { ...change, time: new Date(timeMs) },
  );
  return { ...page, events };
}

/** A `late` stamp is from a member that was catching up, so its time is only an upper bound. */
const isExact = ({ time, late }: KeyChange): boolean => time !== undefined && late !== true;

/** Of two members' records of one change, the one with the better stamp: exact, then late, then none. */
function betterStamped(known: KeyChange, other: KeyChange | undefined): KeyChange {
  if (isExact(known) || other?.kv.modRevision !== known.kv.modRevision) return known;
  return isExact(other) || known.time === undefined ? other : known;
}

/** The page's changes, with the times and authors that only other members have. A member that fails is skipped. */
export async function completeStamps(
  connection: Connection,
  key: Uint8Array,
  page: Awaited<ReturnType<typeof readPage>>,
  options: CallOptions,
): Promise<readonly KeyChange[]> {
  let { events, archived } = page;
  const now_ms = connection.state.clock.now_ms();
  const noneHasArchive = !archived && now_ms - (noArchiveFoundAt.get(connection) ?? -Infinity) < NO_ARCHIVE_MS;
  if (noneHasArchive || events.every(isExact)) return events;
  const body = { key, revision: events[0]?.kv.modRevision ?? 0, limit: events.length };
  const members = await optionsForEachMember(connection, options, STAMPS_TIMEOUT_MS, page.header.memberId);
  const pages = await Promise.all(members.map((at) => readPage(connection, body, at).catch(() => undefined)));
  for (const other of pages) {
    // A member that did not respond may have an archive.
    archived ||= other?.archived ?? true;
    events = events.map((known, at) => betterStamped(known, other?.events[at]));
  }
  if (!archived && pages.length > 0) noArchiveFoundAt.set(connection, now_ms);
  return events;
}
