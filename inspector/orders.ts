/** Sends the page's commands to the cluster: a drill at one member, and the put of one key. */
import { fromText, toText } from '../common/base/bytes.js';
import type { Drill } from '../common/api/inspection.js';
import { limits } from '../common/limits.js';
import type { Clock } from '../common/base/clock.js';
import { LinkError } from '../transport/ports/link.js';
import { clusterSubject, memberSubject } from '../transport/subjects.js';
import { errorText } from '../server/errors/error-text.js';
import type { PutAnswer } from './feed.js';
import type { UserLink } from './login.js';

const DRILL_WITHIN_MS = 2_000;
const PUT_WITHIN_MS = 5_000;
const NO_HEADERS: ReadonlyMap<string, string> = new Map();

/** The one key that the inspector ever writes, so that looking at a cluster does not fill it. */
const HELLO_KEY = 'quorate/inspector/hello';

interface Failure {
  readonly error?: { readonly message: string; readonly maybe_applied?: boolean };
}

/** The command was sent, so it may have taken effect. */
export const isUnanswered = (error: unknown): boolean =>
  error instanceof LinkError && (error.reason === 'timeout' || error.reason === 'disconnected');

/** Returns the member's response; throws if the member refuses or is absent. */
export function requestDrill(
  link: UserLink,
  cluster: string,
  member: string,
  drill: Drill,
  for_ms: number,
): Promise<string> {
  const subject = memberSubject(cluster, member, `drill.${drill}`);
  return sendDrill(link, subject, { for_ms: Math.min(for_ms, limits.drill_ms_max) });
}

/** A stopped member cannot check permissions, so each of the other `members` is asked in turn to start it. */
export async function requestStart(
  link: UserLink,
  cluster: string,
  member: string,
  members: readonly string[],
): Promise<string> {
  const refusals = new Set<string>();
  let unanswered: Error | undefined;
  for (const other of members.filter((name) => name !== member)) {
    try {
      return await sendDrill(link, memberSubject(cluster, other, 'drill.start'), { member });
    } catch (error) {
      const isAbsent = error instanceof LinkError && error.reason === 'noResponders';
      if (isUnanswered(error)) unanswered = error as LinkError;
      else if (!isAbsent) refusals.add(errorText(error));
    }
  }
  const why = [...refusals].join('; ') || 'no other member is running with --drill. Restart this member from a shell';
  throw unanswered ?? new Error(why);
}

async function sendDrill(link: UserLink, subject: string, body: object): Promise<string> {
  const answer = await link.request(subject, fromText(JSON.stringify(body)), NO_HEADERS, DRILL_WITHIN_MS);
  const response = JSON.parse(toText(answer.body) ?? '{}') as Failure & { readonly said?: string };
  if (response.said === undefined) throw new Error(response.error?.message ?? 'empty response');
  return response.said;
}

/** One attempt without retries, so that the page traces exactly this request. */
export async function putHello(link: UserLink, cluster: string, clock: Clock): Promise<PutAnswer> {
  const began_ms = clock.now_ms();
  const value = `hello at ${new Date(clock.wall_ms()).toISOString()}`;
  const body = fromText(JSON.stringify({ key: HELLO_KEY, value }));
  try {
    const answer = await link.request(clusterSubject(cluster, 'kv.put'), body, NO_HEADERS, PUT_WITHIN_MS);
    const took_ms = clock.now_ms() - began_ms;
    const { error, header } = JSON.parse(toText(answer.body) ?? '{}') as Failure & { readonly header?: Header };
    if (header === undefined)
      return { ok: false, error: error?.message ?? 'invalid response', isUnknown: error?.maybe_applied === true };
    const { raft_index, raft_term, revision } = header;
    return { ok: true, key: HELLO_KEY, index: raft_index, term: raft_term, revision, took_ms };
  } catch (error) {
    return { ok: false, error: whyNotPut(error), isUnknown: isUnanswered(error) };
  }
}

interface Header {
  readonly raft_index: number;
  readonly raft_term: number;
  readonly revision: number;
}

function whyNotPut(error: unknown): string {
  if (!(error instanceof LinkError)) return errorText(error);
  switch (error.reason) {
    case 'noResponders':
      return 'the cluster has no leader; try again after the election';
    case 'timeout':
      return `timed out after ${PUT_WITHIN_MS / 1000} s`;
    case 'denied':
      return `the inspector has no permission to write: ${error.message}`;
    default:
      return error.message;
  }
}
