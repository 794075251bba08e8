/** Which rules a range is too wide for, and in which directory it is then counted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANONYMOUS, type Principal, userBy } from '../../common/api/principal.js';
import { spanOf } from '../../common/api/ranges.js';
import { fromText, prefixEnd } from '../../common/base/bytes.js';
import { Meters } from '../../machines/limits/meters.js';
import { WideRanges } from '../../machines/limits/wide-ranges.js';
import { rulesFrom } from '../actors/requests/limits/limited-cluster.js';

const LOAD = { watchers: 1 };
const [APP, JOBS, OWN] = ['/app/', '/t/*/jobs/', '/t/own/jobs/'];
const rules = rulesFrom({ [APP]: LOAD, [JOBS]: LOAD, [OWN]: LOAD, '/sized/': { keys: 1, bytes: 1 } });
const rangeOf = (from: string, to?: string) => ({
  key: fromText(from),
  range_end: to === undefined ? prefixEnd(fromText(from)) : fromText(to),
});

test('a range is too wide for a rule of load if it has keys below its prefix, and others too', () => {
  const wide = new WideRanges(rules);
  const cases: [ReturnType<typeof rangeOf>, string[]][] = [
    [rangeOf('/'), [`${APP} in /`, `${OWN} in /`, `${JOBS} in /`]],
    [rangeOf('/app'), [`${APP} in /`]],
    [rangeOf('/', '/app/'), []],
    [rangeOf('/app/x', '/b'), [`${APP} in /`]],
    [rangeOf('/app0', '/t'), []],
    [rangeOf('/t/'), [`${OWN} in /t/`, `${JOBS} in /t/`]],
    [rangeOf('/t/re'), [`${JOBS} in team /t/re`]],
    [rangeOf('/t/red/j'), [`${JOBS} in team /t/red/`]],
    [rangeOf('/t/own'), [`${OWN} in /t/`, `${JOBS} in team /t/own`]],
    [rangeOf('/t/own/'), [`${OWN} in /t/own/`]],
    ...['/app/', '/t/red/jobs/', '/t/red/jobs/old/', '/t/red/job/', '/t/red/logs'].map(
      (prefix): [ReturnType<typeof rangeOf>, string[]] => [rangeOf(prefix), []],
    ),
  ];
  for (const [range, expected] of cases) {
    const span = spanOf(range);
    const found = wide.overlapsOf(span);
    assert.deepEqual(
      found.map(({ rule, directory, namesTeam }) => `${rule.pattern} in ${namesTeam ? 'team ' : ''}${directory}`),
      expected,
      `${span.from} to ${span.to}`,
    );
  }
});

test('users share the meters of a wider range only if it names a team', () => {
  const meters = new Meters(rules);
  const scopesOf = (prefix: string, ...principals: Principal[]): number =>
    new Set(principals.flatMap((principal) => meters.ofRange(rangeOf(prefix), principal))).size;
  const users = [ANONYMOUS, ...['ann', 'ann', 'bob'].map((name) => userBy('certificate', name))];
  assert.deepEqual([scopesOf('/a', ...users), scopesOf('/t/red/', ...users)], [3, 1]);
});
