/** Decides whether the last diagnosis may be shown as the cluster's present health. */
import type { Diagnosis } from '../../../../machines/doctor/examination.js';
import type { DiagnosisMessage } from '../../feed.js';
import { type Freshness, member_silent_ms } from './freshness.js';
import type { ListedMember } from './membership.js';

/** Two examinations of up to 3 s and the pause between them, with a margin. */
const outdated_ms = 10_000;

export interface Examined extends DiagnosisMessage {
  /** When the examination began, by the page's clock. */
  readonly at_ms: number;
}

export type Health =
  | { readonly state: 'unknown'; readonly reason: string }
  | { readonly state: Diagnosis['health']; readonly diagnosis: Diagnosis; readonly isRedacted: boolean };

const unknown = (reason: string): Health => ({ state: 'unknown', reason });

export function healthOf(
  examined: Examined | null,
  freshness: Freshness,
  membership: readonly Pick<ListedMember, 'name' | 'state'>[],
  now_ms: number,
): Health {
  if (freshness.state === 'broken') return unknown('quorate inspect does not answer');
  if (examined === null || freshness.state === 'connecting') return unknown('examining the cluster …');
  const { diagnosis, error, isRedacted, at_ms } = examined;
  const age_ms = now_ms - at_ms;
  if (age_ms > outdated_ms) return unknown(`the last examination was ${Math.round(age_ms / 1000)} s ago`);
  if (diagnosis === null) return unknown(error);
  const voters = membership.filter(({ state }) => state === 'voter');
  const ages_ms = voters.map(({ name }) => freshness.ages_ms.get(name) ?? Infinity);
  if (diagnosis.health !== 'down' && hasLostMajorityWithin(age_ms, ages_ms)) {
    return unknown('too many members have fallen silent; examining again …');
  }
  return { state: diagnosis.health, diagnosis, isRedacted };
}

/**
 * The feed shows a loss seconds before the next examination does. An earlier silence does not count: the
 * examination knows better then, as when the user may not inspect the members.
 */
function hasLostMajorityWithin(span_ms: number, ages_ms: readonly number[]): boolean {
  const silent = ages_ms.filter((age_ms) => age_ms > member_silent_ms);
  return silent.length * 2 >= ages_ms.length && silent.some((age_ms) => age_ms < span_ms);
}
