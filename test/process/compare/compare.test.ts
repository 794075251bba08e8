/**
 * Runs each row of the table on the last release and on the checkout. They must behave alike, but for the listed
 * differences. `COMPARE=OLD` or `COMPARE=OLD,NEW` names other commits, and then every difference fails.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { projectRoot } from '../../support/directories.js';
import { buildReleased, LAST_RELEASE, releasedIsMissing } from '../faults/released-build.js';
import { differences } from './differences.js';
import { type Command, type CommandName, commands, type Situation, type SituationName, situations } from './rows.js';
import { Run } from './run.js';
import { Site } from './site.js';

const chosen = process.env['COMPARE']?.split(',');
const [oldCommit = LAST_RELEASE, newCommit] = chosen ?? [];
const intended = chosen === undefined ? differences : [];

const rows = (Object.keys(commands) as CommandName[]).flatMap((command) => {
  const { ends, outlives = [] }: Command = commands[command];
  return [...ends, ...outlives].map((situation) => ({ command, situation, outlives: outlives.includes(situation) }));
});

function whatIsMissing(): string | false {
  if (process.platform !== 'linux' || spawnSync('script', ['--version']).status !== 0) return 'needs Linux and script';
  return chosen === undefined && releasedIsMissing;
}

async function observe(shared: Site, command: CommandName, situationName: SituationName, outlives: boolean) {
  const situation: Situation = situations[situationName];
  const site = situation.needsOwnCluster ? await Site.open(shared.root) : shared;
  try {
    const run = new Run(site, commands[command], situation);
    return { outcome: await run.observe(outlives), errors: run.errors };
  } finally {
    if (site !== shared) await site.close();
  }
}

test('each intended difference names rows of the table', () => {
  for (const difference of differences) {
    for (const command of difference.commands) {
      const known = rows.filter((row) => row.command === command).map((row) => row.situation);
      for (const situation of difference.situations) assert.ok(known.includes(situation), `${command}: ${situation}`);
    }
  }
});

describe(`${newCommit ?? 'the checkout'} behaves like ${oldCommit}`, { skip: whatIsMissing(), concurrency: 8 }, () => {
  let oldSite: Site;
  let newSite: Site;
  before(async () => {
    const oldRoot = await buildReleased(oldCommit);
    const newRoot = newCommit === undefined ? projectRoot : await buildReleased(newCommit);
    [oldSite, newSite] = await Promise.all([Site.open(oldRoot), Site.open(newRoot)]);
  });
  after(() => Promise.all([oldSite.close(), newSite.close()]));

  for (const { command, situation, outlives } of rows) {
    test(`${command}: ${situation}`, async (t) => {
      const listed = intended.filter((each) => each.commands.includes(command) && each.situations.includes(situation));
      const outlived = listed.find(({ was }) => was.outlives !== undefined)?.was.outlives ?? outlives;
      const [old, current] = await Promise.all([
        observe(oldSite, command, situation, outlived),
        observe(newSite, command, situation, outlives),
      ]);
      const expected = { ...old.outcome };
      for (const { was, is, reason } of listed) {
        const stale = `the release no longer differs in this way: ${reason}`;
        assert.deepEqual(old.outcome, { ...old.outcome, ...was }, stale);
        assert.notDeepEqual(old.outcome, { ...old.outcome, ...is }, stale);
        Object.assign(expected, is);
      }
      if (!isDeepStrictEqual(current.outcome, expected)) t.diagnostic(`its standard error: ${current.errors}`);
      assert.deepEqual(current.outcome, expected);
      assert.equal(current.outcome.outlives, outlives, 'the table says whether the command outlives the situation');
    });
  }
});
