/** Adds and removes applications. */
import { takes } from '../../../common/base/suggestions.js';
import { listed } from '../../../common/text/amounts.js';
import { ConfigError } from '../../../server/config/config.js';
import { appFile, appPath } from '../client-files.js';
import type { ExistingCluster } from '../existing.js';
import { changeState, entryOf, readState, without } from '../folder/state.js';
import { checkAppNames, natsUserOf, newClient, newStamp, stampOf } from '../logins.js';
import { nscAdd, nscPush, nscRevoke, userEntry } from '../nats-users.js';
import type { ChangeValues } from '../options.js';
import type { FlagsFor } from '../plan.js';
import { initCommand, setupStep, type Step } from '../steps.js';
import { addExports, removeExports } from './accounts.js';
import { natsSteps, type Outcome } from './outcome.js';
import { changeSpace, checkRoom, spaceOf } from './space.js';
import { newClientTls } from './tls-holders.js';
import { nodeUserOf } from './up-to-date.js';

export async function addApps(cluster: ExistingCluster, values: ChangeValues, flagsFor: FlagsFor): Promise<Outcome> {
  const { 'add-app': apps = [] } = values;
  checkAppNames('add-app', apps);
  const notes: string[] = [];
  const nsc: string[] = [];
  for (const name of apps) {
    if (cluster.appsWithFile.includes(name)) {
      notes.push(`${name} is in the folder already, and keeps its passwords.`);
      continue;
    }
    requireUnused(cluster, name);
    // A backup may have the user of a removed application with this name, and its password.
    const removal = entryOf(readState(cluster.draft).oldestValid, name);
    const login = newClient(cluster.name, name, removal === undefined ? '' : newStamp(removal));
    cluster.usersFile?.addAfter(lastNatsUser(cluster), await userEntry(cluster.name, login));
    cluster.draft.write(appFile(cluster, login, newClientTls(cluster, flagsFor(name))));
    nsc.push(...nscAdd(cluster, login));
    notes.push(`Added ${name}, who may use the keys below /${name}/.`);
  }
  changeState(cluster.draft, ({ toAdd }) => ({ toAdd: [...new Set([...toAdd, ...apps])] }));
  const space = values['app-space'] === undefined ? undefined : changeSpace(cluster, values);
  checkRoom(cluster);
  const exported = addExports(cluster, values);
  const inNats: readonly Step[] =
    cluster.nats === 'operator' && nsc.length > 0
      ? [['Add the NATS users:', ...nsc, nscPush(cluster.name)]]
      : natsSteps(cluster);
  const files = apps.map((name) => cluster.draft.shown(appPath(name)));
  return {
    notes: [...notes, ...exported.notes, ...(space?.notes ?? apps.map((name) => spaceOf(cluster, name)))],
    steps: [
      ...(space?.steps ?? []),
      ...exported.steps,
      ...inNats,
      setupStep(cluster, "Add the cluster's users"),
      [`Start ${listed(apps)} with ${listed(files)}.`],
    ],
  };
}

const lastNatsUser = (cluster: ExistingCluster): string =>
  cluster.usersFile?.users.findLast((user) => user.startsWith(`${cluster.name}-`)) ?? nodeUserOf(cluster);

/** Throws if the path for an application's new file is taken by a file with another username. */
export function requireNoOtherFile({ draft }: ExistingCluster, name: string): void {
  if (!draft.has(appPath(name))) return;
  throw new ConfigError(`the username in ${draft.shown(appPath(name))} is not that of ${name}: move the file away`);
}

function requireUnused(cluster: ExistingCluster, name: string): void {
  requireNoOtherFile(cluster, name);
  if (cluster.natsUsersOf(name).length > 0) {
    const command = initCommand(cluster, `--new-password ${name}`);
    throw new ConfigError(`--add-app: ${name} has a NATS user, but no file. Copy its file back, or run: ${command}`);
  }
  if (readState(cluster.draft).toRemove.includes(name)) {
    throw new ConfigError(`--add-app: the removal of ${name} is not finished: run setup.sh first`);
  }
}

export function requireApp(cluster: ExistingCluster, flag: string, name: string, others: readonly string[] = []): void {
  if (cluster.apps.includes(name)) return;
  const names = [...others, ...cluster.apps];
  const choice = names.length === 0 ? '' : takes(name, names);
  // Without a users' file, an application is known only by its own file, which may be lost.
  const advice = cluster.usersFile === undefined ? `${choice}. If its file is lost, first use --add-app` : choice;
  throw new ConfigError(`--${flag}: ${cluster.folder} has no application ${JSON.stringify(name)}${advice}`);
}

export function removeApps(cluster: ExistingCluster, { 'remove-app': apps = [] }: ChangeValues): Outcome {
  const { draft } = cluster;
  const revoked: string[] = [];
  const imports: Step[] = [];
  for (const name of apps) {
    requireApp(cluster, 'remove-app', name);
    const current = natsUserOf(cluster.name, name) + stampOf(cluster.loginOf(name)?.user ?? '');
    revoked.push(...(entryOf(readState(draft).replaced, name) ?? []), current);
    for (const user of cluster.natsUsersOf(name)) cluster.usersFile?.remove(user);
    draft.remove(appPath(name));
    imports.push(...removeExports(cluster, name));
    changeState(draft, ({ toAdd, toRemove, replaced, oldestValid }) => ({
      toAdd: toAdd.filter((each) => each !== name),
      toRemove: [...toRemove, name],
      replaced: without(replaced, name),
      // [safety] All users of the application are invalid from now on, even if a restore brings them back.
      oldestValid: { ...oldestValid, [name]: name + newStamp(current) },
    }));
  }
  const deletions = apps.map((name) => `quoratectl --context ${readState(draft).context} del /${name}/ --prefix`);
  const inNats: readonly Step[] =
    cluster.nats === 'operator'
      ? [['Revoke the NATS users:', ...nscRevoke(cluster.name, revoked)]]
      : natsSteps(cluster);
  return {
    notes: [`Removed ${listed(apps)} from ${cluster.folder}.`],
    steps: [
      ...imports,
      ...inNats,
      setupStep(cluster, "Delete the cluster's users and roles"),
      ['DANGER: the keys stay, and take space. If you no longer need them, delete them:', ...deletions],
    ],
  };
}
