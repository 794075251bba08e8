/** Probes: requests that ask nothing, and show only whether a member serves a subject. */
import { errors } from '../../common/api/errors.js';
import { fromText } from '../../common/base/bytes.js';
import type { Position } from '../../common/operations/timeline.js';
import { type ClientLink, LinkError, type LinkMessage } from '../ports/link.js';
import { memberSubject } from '../subjects.js';
import { headerNames, NO_HEADERS } from './codec.js';

/** [safety] Without the header, a member rejects the unknown field, and does nothing. */
export const PROBE_BODY = fromText('{"probe":true}');
export const PROBE_HEADERS: ReadonlyMap<string, string> = new Map([[headerNames.probe, 'yes']]);

/** The headers of a probe that also asks for the verdict of `kv.timeline`. */
export const timelineProbe = (position: Position): Map<string, string> =>
  new Map([...PROBE_HEADERS, [headerNames.timeline, JSON.stringify(position)]]);

export const ANSWER_WITHIN_MS = 1_000;
/** No member has this name. */
const NOBODY = '.nobody';

/** `unserved`: the subject has no subscriber. `failed`: the link is down. Never rejects. */
export async function probeService(
  link: Pick<ClientLink, 'request'>,
  subject: string,
  timeout_ms = ANSWER_WITHIN_MS,
): Promise<'served' | 'unserved' | 'silent' | 'denied' | 'failed'> {
  try {
    await link.request(subject, PROBE_BODY, PROBE_HEADERS, timeout_ms);
    return 'served';
  } catch (error) {
    const reason = error instanceof LinkError ? error.reason : undefined;
    if (reason === 'timeout') return 'silent';
    if (reason === 'noResponders') return 'unserved';
    return reason === 'denied' ? 'denied' : 'failed';
  }
}

/**
 * Whether a request to a cluster has failed because no member listens. A timeout counts if another subscriber keeps
 * NATS from reporting "no responders", which shows on a subject that no member has. Never rejects.
 */
export async function showsAbsence(
  error: unknown,
  link: Pick<ClientLink, 'request' | 'check' | 'isOpenToAll'>,
  cluster: string,
): Promise<boolean> {
  if (!isTimeout(error)) return error instanceof LinkError && error.reason === 'noResponders';
  // A login may lack the subject, and NATS would log a violation.
  if (link.isOpenToAll === false) return false;
  const subject = memberSubject(cluster, NOBODY, 'maintenance.status');
  const isSilent = await link.request(subject, PROBE_BODY, NO_HEADERS, ANSWER_WITHIN_MS).then(() => false, isTimeout);
  // A frozen server is silent too.
  return (
    isSilent &&
    Promise.resolve(link.check?.()).then(
      () => true,
      () => false,
    )
  );
}

const isTimeout = (error: unknown): boolean => error instanceof LinkError && error.reason === 'timeout';

/** [safety] A member checks the cluster's id, then rejects this body, and does nothing. */
const UNDECODABLE = fromText('?');

/** Whether the cluster with that id serves the subject. Never rejects. */
export const isServedBy = (link: Pick<ClientLink, 'request'>, subject: string, cluster_id: string): Promise<boolean> =>
  link.request(subject, UNDECODABLE, new Map([[headerNames.clusterId, cluster_id]]), ANSWER_WITHIN_MS).then(
    ({ headers }) => headers.get(headerNames.error) !== errors.ClusterIDMismatch.message,
    () => false,
  );

/** How often a member answers a probe that asks for repeats. */
export const PROBE_REPEATS = 4;
const REPEAT_HEADERS: ReadonlyMap<string, string> = new Map([...PROBE_HEADERS, [headerNames.repeat, 'yes']]);
/** Each probe gives the responses to the earlier probes time to arrive. A lossy link does not lose all of them. */
const REPEATED_PROBES = 3;
const REPEATS_WITHIN_MS = 5_000;

/** Whether NATS passes on only the first response to a request on the subject. False if that is not certain. */
export async function isLimitedToOneResponse(link: Pick<ClientLink, 'requestMany'>, subject: string): Promise<boolean> {
  let isRefuted = false;
  for (let count = 0; count < REPEATED_PROBES && !isRefuted; count++) {
    await new Promise<void>((resolve) => {
      const onAnswer = ({ headers }: LinkMessage): 'more' | 'done' => {
        isRefuted ||= headers.get(headerNames.repeat) !== '1';
        resolve();
        return isRefuted ? 'done' : 'more';
      };
      link.requestMany(subject, PROBE_BODY, REPEAT_HEADERS, REPEATS_WITHIN_MS, onAnswer).catch(() => {
        isRefuted = true;
        resolve();
      });
    });
  }
  return !isRefuted;
}

/** Resolves with true at the first true answer, and otherwise when all have ended. A rejection counts as false. */
export const isAnyTrue = (answers: readonly Promise<boolean>[]): Promise<boolean> =>
  new Promise((resolve) => {
    const noted = answers.map(async (answer) => (await answer) && resolve(true));
    void Promise.allSettled(noted).then(() => resolve(false));
  });
