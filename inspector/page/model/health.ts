/** The page's verdict: the last diagnosis while it is current, and any problem that keeps the page from seeing more. */
import type { Diagnosis, Finding } from '../../../doctor/rules/examination.js';
import type { DiagnosisMessage, Trouble } from '../../feed.js';
import { type Freshness, member_silent_ms } from './freshness.js';
import type { Change } from './member-status.js';
import type { ListedMember } from './membership.js';

/** Two examinations of up to 3 s and the pause between them, with a margin. */
export const outdated_ms = 10_000;

export interface Examined extends DiagnosisMessage {
  /** When the examination began, by the page's clock. */
  readonly at_ms: number;
}

export interface Health extends Omit<Diagnosis, 'health'> {
  readonly state: Diagnosis['health'] | 'unknown';
  /** The findings lack key prefixes. */
  readonly isRedacted: boolean;
  /** A problem of the inspector itself, as opposed to the cluster. */
  readonly obstacle: Finding | null;
}

const obstacleOf = (what: string, remedy: string, ...evidence: string[]): Finding => ({
  kind: 'inspector',
  severity: 'warning',
  members: [],
  what,
  evidence,
  remedy: [remedy],
});

const unknown = (reason: string, remedy?: string): Health => ({
  state: 'unknown',
  verdict: `Health unknown: ${reason}`,
  findings: [],
  facts: [],
  isRedacted: false,
  obstacle: remedy === undefined ? null : obstacleOf(reason, remedy),
});

const run_doctor = 'If this persists, run quoratectl doctor with the same connection flags.';

export function healthOf(
  examined: Examined | null,
  freshness: Freshness,
  membership: readonly Pick<ListedMember, 'name' | 'state'>[],
  now_ms: number,
  trouble?: Trouble,
  change?: Change,
): Health {
  if (trouble?.isForbidden) return unknown('this page has no access.', trouble.text);
  if (freshness.state === 'broken') {
    const remedy = 'Check that quorate inspect is running. This page will reconnect automatically.';
    return unknown('lost the connection to quorate inspect.', remedy);
  }
  if (examined === null || freshness.state === 'connecting') return unknown('checking the cluster…');
  const { diagnosis, error, isRedacted, at_ms } = examined;
  const age_ms = now_ms - at_ms;
  if (age_ms > outdated_ms) return unknown(`the last health check was ${Math.round(age_ms / 1000)} s ago.`, run_doctor);
  if (diagnosis === null) return unknown(error, run_doctor);
  // The cards already show this change, and the examination began before it.
  if (change !== undefined && change.age_ms < age_ms) {
    return { ...unknown(''), verdict: `${change.text} Checking the cluster’s health…` };
  }
  const obstacle =
    trouble?.remedy === undefined
      ? null
      : obstacleOf('The inspector has no permission to inspect the members.', trouble.remedy, trouble.text);
  const health = { ...diagnosis, state: diagnosis.health, isRedacted, obstacle };
  if (health.state === 'down') {
    const [first] = health.findings;
    // The members are reporting, so NATS blocks only the examination.
    const isKeptOut =
      first?.kind === 'missing-permission' && health.is_unreached === true && freshness.state === 'live';
    return isKeptOut ? { ...unknown('NATS permissions block the health check.'), findings: [first] } : health;
  }
  if (obstacle !== null) {
    return health.state === 'healthy'
      ? { ...health, state: 'warning', verdict: `The cluster is up. ${obstacle.what}` }
      : health;
  }
  const voters = membership.filter(({ state }) => state === 'voter');
  const silent = voters
    .map(({ name }) => freshness.ages_ms.get(name) ?? Infinity)
    .filter((ms) => ms > member_silent_ms);
  // The feed shows a lost member seconds before the next examination does. For an older silence, trust the examination.
  const isNew = silent.some((ms) => ms - member_silent_ms < age_ms);
  if (isNew && (health.state === 'healthy' || silent.length * 2 >= voters.length)) {
    return unknown('a member stopped reporting. Checking again…');
  }
  const isUnheard = health.state === 'healthy' && freshness.state === 'silent';
  return isUnheard ? unknown('the members respond, but send no reports to the inspector.', run_doctor) : health;
}
