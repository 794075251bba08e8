/** The warnings that the nodes have logged lately, as evidence for other rules. */
import type { LoggedWarning } from '../../../common/operations/status.js';
import { durationText } from '../../../common/text/durations.js';
import type { ClusterView } from './cluster-view.js';

/** A node logs a lasting trouble with a peer once a minute, so a trouble that lasts has a line this young. */
const RECENT_MS = 150_000;
/** Every restart of a member causes these warnings, and other rules see whether they last. */
const PASSING =
  /^(waiting |no leader|a member is silent|a peer cannot|the disk is slow|the quota is full|memory is |NATS )/;
/** These end when the node enters a cluster. Until then another rule has the remedy. */
const BEFORE_ENTERING = /is in a cluster already|must restore the same file|all must list the same/;
/** The details of the refusals that `doctor` itself causes when it runs without the role root. */
const OWN_REQUEST = /^op: (maintenance\.(report|usage|traffic)|cluster\.list),/;

/** A warning, with the name of the node that logged it. */
export interface Logged extends LoggedWarning {
  readonly name: string;
}

export function lineOf({ name, age_ms, text, details }: Logged): string {
  const line = `${name} logged ${durationText(age_ms)} ago: ${text}`;
  return details === '' ? line : `${line} (${details})`;
}

export function adviceIn(warnings: readonly LoggedWarning[]): string[] {
  const all = warnings.map(({ advice }) => advice).filter((advice) => advice !== '');
  return [...new Set(all)];
}

/** From the members' reports, and from the caller's data directory if its node runs and gave no report. */
export function recentlyLogged({ reports, local }: ClusterView): readonly Logged[] {
  const byName = new Map(reports.map(({ name, report }) => [name, report.warnings]));
  if (local?.is_running && !byName.has(local.name)) byName.set(local.name, local.warnings);
  const all = [...byName].flatMap(([name, warnings]) => warnings.map((each) => ({ ...each, name })));
  return all.filter(({ age_ms }) => age_ms < RECENT_MS);
}

/** The lines that are printed beside the findings, because they may name a cause that no rule knows. */
export const loggedLines = (view: ClusterView): readonly string[] =>
  recentlyLogged(view)
    .filter(({ text }) => !view.has_read || !(PASSING.test(text) || BEFORE_ENTERING.test(text)))
    .filter(({ details }) => !OWN_REQUEST.test(details))
    .map(lineOf);
