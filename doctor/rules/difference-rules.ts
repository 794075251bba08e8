/** Rules about what should be the same at all members: the version, the settings, and the time. */
import { listed } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type Rule, warning } from './cluster-view.js';

const CLOCKS_APART_MS = 1_000;

/** One line for each value, such as `n1 and n2: 1000`; none if all are equal. */
export function differences(values: readonly (readonly [name: string, value: string])[]): readonly string[] {
  const distinct = [...new Set(values.map(([, value]) => value))];
  const holders = (value: string): string => listed(values.filter((each) => each[1] === value).map(([name]) => name));
  return distinct.length < 2 ? [] : distinct.map((value) => `${holders(value)}: ${value}`);
}

const versions: Rule = ({ own }) => {
  const evidence = differences(own.map(({ status }) => [status.name, status.version]));
  const remedy = ['Finish the upgrade, one member at a time (docs/upgrading.md).'];
  return evidence.length === 0
    ? []
    : warning('versions-differ', 'The members run different versions.', { evidence, remedy });
};

const settings: Rule = ({ reports }) =>
  [...new Set(reports.flatMap(({ report }) => report.settings.map(({ flag }) => flag)))].flatMap((flag) => {
    const values = reports.flatMap(({ name, report }) =>
      report.settings.filter((each) => each.flag === flag).map(({ value }) => [name, value] as const),
    );
    const evidence = differences(values);
    const remedy = [`Give all members the same --${flag}.`, 'Restart the changed members one at a time.'];
    return evidence.length === 0
      ? []
      : warning('settings-differ', `--${flag} differs between the members.`, { evidence, remedy });
  });

/** Members are compared with the median, so the caller's own clock does not matter. */
const clocks: Rule = ({ reports }) => {
  const middle = reports.toSorted((a, b) => a.clock_offset_ms - b.clock_offset_ms)[Math.floor(reports.length / 2)];
  return reports.flatMap(({ name, clock_offset_ms }) => {
    const apart_ms = clock_offset_ms - (middle?.clock_offset_ms ?? 0);
    if (Math.abs(apart_ms) < CLOCKS_APART_MS) return [];
    const offset = `${durationText(Math.abs(apart_ms))} ${apart_ms > 0 ? 'ahead of' : 'behind'}`;
    return warning('clocks-differ', `The clock of ${name} is ${offset} that of ${middle?.name}.`, {
      members: [name],
      evidence: ['This affects certificates and log timestamps. Tokens expire by the median of all clocks.'],
      remedy: [`Synchronize the clocks of ${name} and ${middle?.name}, for example with NTP.`],
    });
  });
};

export const differenceRules: readonly Rule[] = [versions, settings, clocks];
