/**
 * Checks whether NATS lets this process publish on a subject. A node's etcd API rejects what NATS forbids, even if
 * the call would not pass through NATS.
 */
import { LinkError } from '../../transport/ports/link.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../transport/wire/probe.js';
import type { ConnectionState } from '../../client/internal.js';

const PROBE_TIMEOUT_MS = 500;
/** Permissions can change at any time. A subject in use is probed again before its verdict expires. */
const VALID_MS = 1_000;

/** Null: permitted. Otherwise NATS's refusal, or the reason why NATS could not be asked yet. */
type Verdict = LinkError | null;

/** Returns a promise only if there is no recent verdict. */
export type CheckPermission = (subject: string) => Verdict | Promise<Verdict>;

interface Known {
  verdict: Verdict | undefined;
  probed_ms: number;
  probe: Promise<Verdict> | null;
}

export function permissionsOf({ link, clock }: Pick<ConnectionState, 'link' | 'clock'>): CheckPermission {
  const subjects = new Map<string, Known>();
  const probe = async (subject: string, known: Known): Promise<Verdict> => {
    const probing = link.request(subject, PROBE_BODY, PROBE_HEADERS, PROBE_TIMEOUT_MS).catch((e: unknown) => e);
    // Another subscriber may suppress "no responders". A denial would arrive before this pong, so the pong shows
    // permission.
    let hasPong = false;
    const notePong = (): void => {
      hasPong = true;
    };
    if (known.verdict !== null) link.check?.().then(notePong, () => undefined);
    const answer = await probing;
    known.probe = null;
    if (!(answer instanceof LinkError) || answer.reason === 'noResponders') known.verdict = null;
    else if (answer.reason === 'timeout' && hasPong) known.verdict = null;
    // While NATS is disconnected or does not respond, the last verdict stays in effect.
    else if (answer.reason === 'denied') known.verdict = answer;
    else if (known.verdict === undefined) return answer;
    known.probed_ms = clock.now_ms();
    return known.verdict;
  };
  return (subject) => {
    const known = subjects.getOrInsert(subject, { verdict: undefined, probed_ms: -Infinity, probe: null });
    const age_ms = clock.now_ms() - known.probed_ms;
    if (age_ms < VALID_MS / 2) return known.verdict ?? null;
    known.probe ??= probe(subject, known);
    return age_ms < VALID_MS ? (known.verdict ?? null) : known.probe;
  };
}
