/** Rules about `--limits-file`: limits that are reached, and files that are not in force everywhere. */
import { compareBytes } from '../../common/base/bytes.js';
import { type LimitUse, shareOf, type Usage, type UsageRow } from '../../common/fields/usage.js';
import { counted, listed, percent, sizeText } from '../../common/text/amounts.js';
import { quotedKey } from '../../common/text/escaping.js';
import { type ClusterView, type Rule, warning } from './cluster-view.js';
import { differences } from './difference-rules.js';
import { compactNow, DELETE_KEYS, keepCompacting } from './history-advice.js';

const WARNING_SHARE = 0.8;
const RECENT_MS = 60_000;
const LIMITS_SHOWN = 5;
/** A prefix that uses less of its size than this is not told to free any. */
const CROWDED_SHARE = 0.5;
/** A smaller part of a prefix's bytes is not worth a compaction. */
const HISTORY_SHARE = 0.25;
const LINGERS = 'This warning clears a minute after the last rejected request.';

interface Reached {
  readonly member: string;
  readonly row: UsageRow;
  readonly use: LimitUse;
}

const isRefusing = ({ use }: Reached): boolean => use.refused_age_ms >= 0 && use.refused_age_ms < RECENT_MS;

/** The rule is empty for a viewer who may not see names. */
function subjectOf({ kind, rule, scope }: UsageRow): string {
  if (rule === '') return `a ${kind}`;
  return scope.length === 0 ? `the ${kind} rule "${rule}"` : `${kind} ${quotedKey(scope)}`;
}

/** The part of a prefix's bytes that is history. Undefined unless the leader's report has an estimate. */
function historyShareOf({ leader }: ClusterView, { row, use }: Reached): number | undefined {
  const estimate = leader?.report?.limited_prefixes.find(({ prefix }) => compareBytes(prefix, row.scope) === 0);
  if (estimate === undefined || use.name !== 'bytes') return undefined;
  return Math.min(1, estimate.history_bytes / use.used);
}

function waysToFreeSpace(view: ClusterView, reached: Reached): readonly string[] {
  const { name } = reached.use;
  if (shareOf(reached.use) < CROWDED_SHARE) return [];
  if (name === 'keys') return [DELETE_KEYS];
  if (name !== 'bytes') return [];
  const history = historyShareOf(view, reached);
  const leader = view.reports.find(({ id }) => id === view.leader?.id);
  if (history === undefined || leader === undefined) {
    return [
      'Old and deleted values count until a compaction. Run doctor as root (--user) to see how much space they use.',
    ];
  }
  if (history >= HISTORY_SHARE) return [compactNow(leader), keepCompacting(leader.report)];
  return [DELETE_KEYS];
}

function lineOf(view: ClusterView, reached: Reached): string {
  const { member, row, use } = reached;
  const amount = use.name.includes('bytes') ? sizeText : Math.round;
  const history = historyShareOf(view, reached);
  return (
    `${subjectOf(row)}, ${use.name}: ${amount(use.used)} of ${amount(use.limit)} on ${member}` +
    (history === undefined ? '' : `, about ${percent(history, 1)} of it history`) +
    (isRefusing(reached) ? `, ${counted(use.refused, 'request')} rejected so far` : '') +
    (row.rule && ` (rule "${row.rule}")`)
  );
}

/** A follower's rules apply only to its reads and watchers. */
const limitReached: Rule = (view) => {
  const all = view.own
    .flatMap(({ status, usage }) =>
      (usage?.rows ?? []).flatMap((row) =>
        row.uses
          .filter(({ limit }) => limit >= 0)
          .filter(({ name }) => usage?.is_leader || name === 'watchers' || name.startsWith('read'))
          .map((use) => ({ member: status.name, row, use })),
      ),
    )
    .filter((each) => isRefusing(each) || shareOf(each.use) >= WARNING_SHARE)
    .sort((a, b) => Number(isRefusing(b)) - Number(isRefusing(a)) || shareOf(b.use) - shareOf(a.use));
  const [first] = all;
  if (first === undefined) return [];
  const state = isRefusing(first) ? 'is rejecting requests' : `is ${percent(shareOf(first.use), 1)} used`;
  const shown = all.slice(0, LIMITS_SHOWN);
  return warning('limit-reached', `The ${first.use.name} limit of ${subjectOf(first.row)} ${state}.`, {
    members: [...new Set(all.map(({ member }) => member))],
    evidence: [
      ...shown.map((each) => lineOf(view, each)),
      ...(all.length > LIMITS_SHOWN ? [`and ${all.length - LIMITS_SHOWN} more`] : []),
      ...(isRefusing(first) ? [LINGERS] : []),
    ],
    remedy: [
      ...new Set(shown.flatMap((each) => waysToFreeSpace(view, each))),
      'Run `quoratectl usage` to see every rule, and `quoratectl top` to see the clients.',
      "If the usage is expected, raise the limit in every member's --limits-file. No restart is needed.",
    ],
  });
};

const rulesInForce = ({ digest }: Usage): string => (digest ? `rules with the digest ${digest}` : 'no --limits-file');

const unequalFiles: Rule = ({ own, leader }) => {
  const evidence = differences(own.flatMap(({ status, usage }) => (usage ? [[status.name, rulesInForce(usage)]] : [])));
  if (evidence.length === 0) return [];
  const remedy = ['Give every member the same --limits-file.'];
  if (leader?.usage === undefined || leader.usage.digest) {
    return warning('limits-file', 'The members have different limits.', { evidence, remedy });
  }
  const { name } = leader.status;
  return warning('limits-file', `The leader ${name} enforces no limits.`, { members: [name], evidence, remedy });
};

const invalidFiles: Rule = ({ own }) => {
  const failing = own.filter(({ usage }) => usage?.file_error);
  if (failing.length === 0) return [];
  const members = failing.map(({ status }) => status.name);
  return warning(
    'limits-file',
    `The limits file of ${listed(members)} cannot be used, so the previous rules still apply.`,
    {
      members,
      evidence: failing.map(({ status, usage }) => `${status.name}: ${usage?.file_error}`),
      remedy: ['Correct the file now: a member cannot restart with it.'],
    },
  );
};

/** The leader's state is the newest, so a user that was just added is known there. */
const idleRules: Rule = ({ leader }) => {
  const faults = leader?.usage?.idle_rules ?? [];
  if (faults.length === 0) return [];
  return warning('limits-file', 'The limits file has rules that do not work as written.', {
    evidence: faults.slice(0, LIMITS_SHOWN),
    remedy: ['Run `quoratectl usage` to list them all.', "Correct them in every member's --limits-file."],
  });
};

const refusedLeases: Rule = ({ leader }) => {
  const reason = leader?.usage?.lease_refusal;
  if (!reason) return [];
  return warning('limit-reached', 'New leases are rejected, because there are too many.', {
    evidence: [reason, LINGERS],
    remedy: [
      'Stop the program that grants leases without revoking them. They then expire by their TTL.',
      'To allow more leases, restart the members one at a time with a larger --quota-backend-bytes.',
    ],
  });
};

export const limitRules: readonly Rule[] = [invalidFiles, unequalFiles, limitReached, refusedLeases, idleRules];
