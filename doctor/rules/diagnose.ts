/** Applies all rules to an examination. `quoratectl doctor` and the inspector both show what this returns. */
import { counted, listed, sizeText } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { printable } from '../../common/text/escaping.js';
import { accessRules, restrictionOf, unreached } from './access-rules.js';
import { archiveFacts, archiveRules } from './archive-rules.js';
import { type ClusterView, DANGER, serversInUse, viewOf } from './cluster-view.js';
import type { Diagnosis, Examination, Finding } from './examination.js';
import { differenceRules } from './difference-rules.js';
import { distanceFacts } from './distance-rules.js';
import { leaderChanges } from './leader-changes.js';
import { longLockWaits } from './lock-rules.js';
import { busiestClient } from './load-rules.js';
import { memberRules } from './member-rules.js';
import { completeSince, loggedLines, pastEvents } from './logged.js';
import { natsRules } from './nats-rules.js';
import { neighbourRules } from './neighbour-rules.js';
import { largestPrefixes } from './quota-rules.js';
import { isAtSite, replicaFacts, replicaRules, siteFacts, siteVerdict } from './replica-rules.js';
import { resourceRules } from './resource-rules.js';
import { watcherMemory } from './watcher-rules.js';

const rules = [
  ...memberRules,
  ...resourceRules,
  watcherMemory,
  ...archiveRules,
  leaderChanges,
  longLockWaits,
  ...differenceRules,
  ...accessRules,
];

export function diagnose(examination: Examination): Diagnosis {
  const view = viewOf(examination);
  const hasAnswers = view.answers.length > 0;
  const withoutAnswers = isAtSite(view) ? [] : [unreached];
  const all = [...(hasAnswers ? rules : withoutAnswers), ...replicaRules, ...natsRules, ...neighbourRules].flatMap(
    (rule) => rule(view),
  );
  const ranked = all.map(printableFinding).sort((a, b) => rankOf(b) - rankOf(a));
  const findings = ranked.filter(isProblem);
  const notes = ranked.filter((finding) => !isProblem(finding));
  const health = findings[0]?.severity ?? 'healthy';
  const verdict = printable(verdictOf(view, findings));
  const facts = factsOf(view, findings).map(printable);
  const logged = loggedLines(view)
    .filter((line) => !all.some(({ evidence }) => evidence.includes(line)))
    .map(printable);
  const is_unreached = !hasAnswers && !view.has_read;
  const past = view.reports.length > 0 && { events: pastEvents(view), complete_since: completeSince(view) };
  return { health, verdict, findings, notes, facts, logged, is_unreached, ...past };
}

/** The diagnosis as `doctor -w json` prints it. `health` and the verdict do not count the notes that are moved. */
export function withReleasedFindings({ notes = [], ...diagnosis }: Diagnosis): Diagnosis {
  // The manual promises that scripts find this note in `findings` too.
  const isMoved = ({ kind }: Finding): boolean => kind === 'cannot-reconnect';
  const moved = notes.filter(isMoved).map((note): Finding => ({ ...note, severity: 'warning' }));
  return { ...diagnosis, findings: [...diagnosis.findings, ...moved], notes: notes.filter((note) => !isMoved(note)) };
}

const isProblem = (finding: Finding): finding is Finding & { severity: 'down' | 'warning' } =>
  finding.severity !== 'note';

const isBusyClient = ({ kind }: Finding): boolean => kind === 'busy-client' || kind === 'overloaded';

/** Ranks causes above their symptoms: a stalled disk above a missing leader, a busy client above a slow member. */
function rankOf(finding: Finding): number {
  if (finding.severity === 'down') return finding.kind === 'slow-disk' ? 3 : 2;
  return isBusyClient(finding) || finding.kind === 'congested-route' ? 1 : 0;
}

const isDangerous = (step: string): boolean => step.startsWith(DANGER);

const printableFinding = (finding: Finding): Finding => ({
  ...finding,
  members: finding.members.map(printable),
  what: printable(finding.what),
  evidence: finding.evidence.map(printable),
  remedy: finding.remedy.map(printable).sort((a, b) => Number(isDangerous(a)) - Number(isDangerous(b))),
});

/** The members that have answered know no leader, and the others are too few to have elected one. */
const leadsNowhere = ({ has_leader, voters, own, quorum }: ClusterView): boolean =>
  !has_leader && voters.length > 0 && voters.filter(({ id }) => !own.some((each) => each.id === id)).length < quorum;

/** [safety] Claims no more than was observed: an operator who believes the cluster lost may force a new one. */
function outageOf(view: ClusterView, { kind }: Finding): string {
  if (view.own.length === 0) return 'is unreachable from here';
  if (kind === 'quota' || kind === 'memory') return 'accepts only reads and deletes';
  if (kind === 'slow-disk') return 'accepts no writes';
  if (kind === 'states-differ' || leadsNowhere(view)) return 'is down';
  return `is unavailable through ${listed(view.own.map(({ status }) => status.name))}`;
}

function verdictOf(view: ClusterView, findings: readonly Finding[]): string {
  const { cluster_name, members, leader, own } = view;
  const [first] = findings;
  const cluster = `Cluster "${cluster_name}"`;
  const more = findings.length > 1 ? ` (${counted(findings.length - 1, 'more finding')})` : '';
  if (isAtSite(view)) return first === undefined ? siteVerdict(view) : `${first.what}${more}`;
  if (first?.severity === 'down') return `${cluster} ${outageOf(view, first)}. ${first.what}${more}`;
  if (first !== undefined) return `${cluster} is up, but needs attention. ${first.what}${more}`;
  const leads = leader === undefined ? '' : `, leader ${leader.status.name}`;
  if (members.length > 0) return `${cluster} is healthy: ${counted(members.length, 'member')}${leads}.`;
  // Without the member list a missing member cannot be seen.
  return `${cluster} is up: ${listed(own.map(({ status }) => status.name))} responded${leads}.`;
}

function natsLayoutOf(view: ClusterView): string {
  if (view.nats.is_clustered) return 'a NATS cluster';
  return serversInUse(view) > 1 ? 'NATS servers outside a NATS cluster' : 'one NATS server';
}

function factsOf(view: ClusterView, findings: readonly Finding[]): readonly string[] {
  const { leader, own, reports, nats, is_report_denied } = view;
  const status = (leader ?? own[0])?.status;
  if (status === undefined) return isAtSite(view) ? siteFacts(view) : [];
  const quota = status.db_size_quota > 0 ? ` of ${sizeText(status.db_size_quota)}` : '';
  const ages = reports.map(({ report }) => report.backup_age_ms).filter((age_ms) => age_ms >= 0);
  const setUp = [
    status.own_nats
      ? 'each node runs its own NATS server'
      : `${natsLayoutOf(view)}${nats.is_open ? ' without credentials' : ''}`,
    ...reports
      .slice(0, 1)
      .flatMap(({ report }) => [
        `authentication ${report.auth_enabled ? 'on' : 'off'}`,
        `automatic compaction ${report.auto_compaction ? 'on' : 'off'}`,
        ages.length === 0 ? 'no known backup' : `newest backup ${durationText(Math.min(...ages))} old`,
      ]),
  ];
  return [
    `version ${status.version}, term ${status.raft_term}, revision ${status.revision}, ` +
      `${sizeText(status.db_size_in_use)}${quota} used`,
    setUp.join(', '),
    ...distanceFacts(view),
    ...archiveFacts(view),
    ...replicaFacts(view),
    ...(reports[0] && !findings.some(({ kind }) => kind === 'quota') ? largestPrefixes(reports[0].report) : []),
    ...(findings.some(isBusyClient) ? [] : busiestClient(view)),
    ...restrictionOf(view),
    ...(is_report_denied
      ? ['some checks were skipped: they need the role root (--user), and login needs a quorum']
      : []),
  ];
}
