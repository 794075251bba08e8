/**
 * The page's verdict: the last diagnosis, if it began after the cards last changed and does not call their trouble
 * healthy. Otherwise the verdict is what the cards say. It includes any problem that keeps the page from seeing more.
 */
import { listed } from '../../../common/text/amounts.js';
import type { Incident } from '../../../doctor/incidents/incidents.js';
import type { Diagnosis, Finding } from '../../../doctor/rules/examination.js';
import type { DiagnosisMessage, Trouble } from '../../feed.js';
import { type Card, leaderIn } from './cards.js';
import type { Freshness } from './freshness.js';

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

const checking = 'checking the cluster…';
const run_doctor = 'If this persists, run quoratectl doctor with the same connection flags.';

/** The banner has one line. */
const troubles_max = 2;

/** What the page knows at one moment. */
interface Sight {
  readonly examined: Examined | null;
  readonly freshness: Freshness;
  readonly cards: readonly Card[];
  /** The rows of Events. */
  readonly incidents: readonly Pick<Incident, 'isOpen' | 'text'>[];
  /** When the cards' troubles or their leader last changed. */
  readonly changed_ms: number;
  readonly now_ms: number;
  readonly trouble: Trouble | undefined;
}

export function healthOf(sight: Sight): Health {
  const { freshness, cards, incidents, trouble } = sight;
  if (trouble?.isForbidden) return unknown('this page has no access.', trouble.text);
  if (freshness.state === 'broken') {
    const remedy = 'Check that quorate inspect is running. This page will reconnect automatically.';
    return unknown('lost the connection to quorate inspect.', remedy);
  }
  if (freshness.state === 'connecting') return unknown(checking);
  const health = examinedHealth(sight);
  // An examination sees only a drill's effect.
  const isDrill = cards.some(({ cause }) => cause === 'drill');
  if (health.state === 'down' || (health.state === 'warning' && !isDrill)) return health;
  // A member that is away comes first, because the others' troubles follow from it.
  const troubled = cards.toSorted((a, b) => Number('cause' in b) - Number('cause' in a));
  const troubles = troubled.flatMap((card) => card.trouble ?? []);
  if (troubles.length > 0) return { ...health, state: 'warning', verdict: troubles.slice(0, troubles_max).join(' ') };
  if (health.state !== 'healthy') return health;
  const ongoing = incidents.findLast(({ isOpen }) => isOpen);
  if (ongoing !== undefined) return { ...health, state: 'warning', verdict: ongoing.text };
  if (freshness.state === 'silent')
    return unknown('the members respond, but send no reports to the inspector.', run_doctor);
  const unheard = cards.filter(({ status }) => status.kind === 'unheard').map(({ name }) => name);
  return unheard.length > 0 ? unknown(`no report from ${listed(unheard)} yet.`) : health;
}

function examinedHealth({ examined, freshness, cards, changed_ms, now_ms, trouble }: Sight): Health {
  if (examined === null) return unknown(checking);
  const { diagnosis, error, isRedacted, at_ms } = examined;
  const age_ms = now_ms - at_ms;
  if (age_ms > outdated_ms) return unknown(`the last health check was ${Math.round(age_ms / 1000)} s ago.`, run_doctor);
  if (diagnosis === null) return unknown(error, run_doctor);
  if (at_ms < changed_ms) {
    const leader = leaderIn(cards);
    if (leader === undefined) return unknown(checking);
    return { ...unknown(''), verdict: `${leader.name} is the leader. Checking the cluster’s health…` };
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
  if (obstacle === null || health.state !== 'healthy') return health;
  return { ...health, state: 'warning', verdict: `The cluster is up. ${obstacle.what}` };
}
