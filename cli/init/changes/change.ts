/** Chooses the change that the flags ask for, and makes it in a draft of the folder. */
import { ROOT } from '../../../common/auth/accounts.js';
import { ConfigError, type Given, resolveOptions } from '../../../server/config/config.js';
import { realClock } from '../../../server/process/clock.js';
import { CLIENT_TLS_FLAGS, natsContextFiles } from '../client-files.js';
import { ExistingCluster } from '../existing.js';
import { Draft } from '../folder/draft.js';
import type { Run } from '../folder/writing.js';
import { ADMIN } from '../logins.js';
import { changeOptions, type ChangeValues, limitOptions, perNodeOptions, TLS_FLAGS } from '../options.js';
import { type FlagsFor, perNodeFlags } from '../plan.js';
import { initCommand, stepsText } from '../steps.js';
import { addApps, removeApps } from './apps.js';
import { renewCertificates } from './certificates.js';
import { addMember, removeMember } from './members.js';
import type { Outcome } from './outcome.js';
import { changePasswords } from './passwords.js';
import { replacePeerKey } from './peer-key.js';
import { changeSpace } from './space.js';
import { addMissingNatsUsers, bringUpToDate } from './up-to-date.js';

/** It collects the steps of all changes, for an operator who has closed the terminal. */
const HISTORY_FILE = 'CHANGES.txt';

interface Change {
  /** Any of these asks for the change. */
  readonly chosenBy: readonly string[];
  readonly alsoTakes?: readonly string[];
  make(cluster: ExistingCluster, values: ChangeValues, flagsFor: FlagsFor): Outcome | Promise<Outcome>;
}

/** The first that is chosen counts. */
const changes: readonly Change[] = [
  { chosenBy: ['add-app'], alsoTakes: ['app-space', ...CLIENT_TLS_FLAGS], make: addApps },
  { chosenBy: ['remove-app'], make: removeApps },
  { chosenBy: ['add-member'], alsoTakes: Object.keys(perNodeOptions), make: addMember },
  { chosenBy: ['remove-member'], make: removeMember },
  { chosenBy: ['new-password', 'drop-old-password'], alsoTakes: CLIENT_TLS_FLAGS, make: changePasswords },
  { chosenBy: ['new-peer-key'], make: replacePeerKey },
  { chosenBy: ['app-space'], make: changeSpace },
  { chosenBy: [...TLS_FLAGS, 'drop-old-ca'], make: renewCertificates },
];

export const chosenFlags = (values: object): readonly string[] =>
  Object.entries(values).flatMap(([flag, value]) => (value === undefined || value === false ? [] : [flag]));

export async function change(given: Given, folder: string): Promise<Omit<Run, 'id'>> {
  const values = resolveOptions({ ...changeOptions, ...limitOptions }, given);
  // A variable such as QUORATE_CERT may be meant for another command, so it replaces no file.
  const others = chosenFlags(given.flags).filter((flag) => !(flag in values));
  const chosen = choose(folder, [...chosenFlags(values), ...others]);
  const draft = new Draft(folder);
  const cluster = new ExistingCluster(draft);
  if (!cluster.context.exists && !values['new-password']?.some((name) => name === ROOT || name === ADMIN)) {
    throw lostContext(cluster);
  }
  const earlier = [...bringUpToDate(cluster), ...(await addMissingNatsUsers(cluster))];
  const { notes, steps } = await chosen.make(cluster, values, perNodeFlags({ flags: given.flags, environment: {} }));
  for (const file of natsContextFiles(folder, cluster.context.flags)) draft.write(file);
  const summary = `${[...notes, ...earlier].join('\n')}\n`;
  if (steps.length === 0) return { files: draft.files, output: summary };
  const time = new Date(realClock.wall_ms()).toISOString();
  draft.append(HISTORY_FILE, `==== ${time}\n${summary}\n${stepsText(steps)}\n`);
  return {
    files: draft.files,
    output: `${summary}\nThese steps remain. ${HISTORY_FILE} has them too.\n\n${stepsText(steps)}`,
  };
}

export const lostContext = (cluster: ExistingCluster): ConfigError =>
  new ConfigError(
    `${cluster.draft.shown(cluster.context.path)} is missing. To get a new one, run: ` +
      initCommand(cluster, '--new-password root'),
  );

function choose(folder: string, flags: readonly string[]): Change {
  const chosen = changes.find(({ chosenBy }) => chosenBy.some((flag) => flags.includes(flag)));
  if (chosen === undefined || ['initial-members', 'initial-cluster', 'apps'].some((flag) => flags.includes(flag))) {
    throw new ConfigError(
      `${folder} already exists, and holds the secrets of a cluster. For another cluster, choose a new folder. ` +
        'To change this one, use a flag such as --add-app, --add-member or --new-password (see --help)',
    );
  }
  const extra = flags.find((flag) => ![...chosen.chosenBy, ...(chosen.alsoTakes ?? [])].includes(flag));
  if (extra === undefined) return chosen;
  const choice = chosen.chosenBy.find((flag) => flags.includes(flag));
  throw new ConfigError(`--${extra} cannot be used with --${choice}: make one change at a time`);
}
