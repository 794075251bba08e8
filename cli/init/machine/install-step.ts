/** The steps that `install.sh` delegates to Quorate, because a shell can neither read YAML nor log in to NATS. */
import { isRefusal, type LoginTrial } from '../../../common/operations/status.js';
import { listed } from '../../../common/text/amounts.js';
import { ConfigError, environmentName, resolveOptions } from '../../../server/config/config.js';
import { readLimitsFile } from '../../../server/options/limits-file.js';
import { natsAccess } from '../../../server/options/nats-options.js';
import { natsOptions, serveOptions } from '../../../server/options/node-options.js';
import { errorText } from '../../../server/errors/error-text.js';
import { isAccepted, tryLogin } from '../../../transport/nats/dial/trial.js';
import { directories } from '../options.js';
import type { Flags } from '../plan.js';
import { Installation } from './installation.js';

/** Yields the lines to print. Older scripts call newer versions, so a step's name and output must not change. */
export async function* runInstallStep(step: string, configPath: string, skipsCheck: boolean): AsyncGenerator<string> {
  const installation = new Installation(configPath, directories.config);
  const [kind, flag = ''] = step.split(':');
  switch (kind) {
    case 'files':
      yield* installation.files;
      break;
    case 'check':
      yield* check(installation, skipsCheck);
      break;
    case 'setting':
      yield installation.configWith(flag, installation.flagsIn(installation.folder)[flag] ?? '');
      break;
    case 'started':
      yield installation.configWith('initial-cluster-state', 'existing');
      break;
    default:
      throw new ConfigError(`--install-step: unknown step ${JSON.stringify(step)}: run the node's install.sh instead`);
  }
}

async function* check(installation: Installation, isSkipped: boolean): AsyncGenerator<string> {
  try {
    yield* differences(installation);
    if (!isSkipped) yield* await checkNewLogin(installation);
  } catch (error) {
    if (isSkipped) {
      yield `Warning: ${errorText(error)}`;
      return;
    }
    throw new ConfigError(
      `${errorText(error)}\nNothing was changed. Correct this, and run the script again. ` +
        'To install the files anyway, set QUORATE_SKIP_CHECK=true',
    );
  }
}

/**
 * Names the edits that `install.sh` will not apply, and the edits that it will overwrite. It shows no secret. Throws if
 * the node would refuse the new limits, or ignore a new setting.
 */
export function differences(installation: Installation): readonly string[] {
  const { machine, name, newSettings, variables, changedElsewhere } = installation;
  const notes = [...keptSettings(installation), ...changedLimits(installation)];
  const overridden = Object.keys(newSettings).find(
    (flag) => flag in variables && variables[flag] !== newSettings[flag],
  );
  if (overridden !== undefined) {
    const file = machine.shown(`${name}.env`);
    throw new ConfigError(`${environmentName(overridden)} in ${file} would override the new ${overridden}: remove it`);
  }
  if (changedElsewhere.length > 0) {
    notes.push(`Warning: this folder is outdated. Another copy has changed ${listed(changedElsewhere)} here.`);
  }
  return notes;
}

function keptSettings(installation: Installation): readonly string[] {
  const { machine, folder, configFile, newSettings } = installation;
  const wanted = installation.flagsIn(folder);
  const kept = { ...installation.flagsIn(machine), ...newSettings };
  // The scripts set initial-cluster-state in the folder and on the machine at different times.
  const flags = Object.keys({ ...wanted, ...kept }).filter(
    (flag) => flag !== 'initial-cluster-state' && (wanted[flag] ?? '') !== (kept[flag] ?? ''),
  );
  if (flags.length === 0) return [];
  return [
    `Keeping ${machine.shown(configFile)}, although the file in this folder differs in ${listed(flags)}. ` +
      'To apply an edit of the folder, make it here too, and restart the node.',
  ];
}

function changedLimits({ flagsBefore, flagsAfter }: Installation): readonly string[] {
  const { 'limits-file': installed } = flagsBefore;
  const { 'limits-file': next } = flagsAfter;
  if (!next || next === installed) return [];
  const after = limitsIn(next);
  try {
    const before = installed === undefined ? [] : [...limitsIn(installed)];
    return before
      .filter(([limit, value]) => after.get(limit) !== value)
      .map(([limit, value]) => `Changing ${limit} from ${value} to ${after.get(limit) ?? 'unset'}.`);
  } catch {
    return []; // a broken file may be replaced
  }
}

function limitsIn(file: string): ReadonlyMap<string, number | undefined> {
  const { prefixes, users } = readLimitsFile(file);
  const limits = [...prefixes, ...users.values()].flatMap(({ pattern, values }) =>
    Object.entries(values).map(([limit, value]) => [`${limit} of ${pattern}`, value] as const),
  );
  return new Map(limits);
}

const loginOptions = { ...natsOptions, servers: serveOptions.servers };
const DIAL_TIMEOUT_MS = 5_000;

/**
 * Tries a node's new NATS login before it is installed. Throws only if the new login does worse than the installed
 * login, so that an outage or an expired certificate blocks no repair. Returns notes for the operator.
 */
export async function checkNewLogin(installation: Installation): Promise<readonly string[]> {
  const { flagsBefore, flagsAfter, changedElsewhere, name } = installation;
  const differs = (flag: string): boolean => flagsBefore[flag] !== flagsAfter[flag];
  if (!flagsAfter['servers'] || !Object.keys(loginOptions).some(differs)) return [];
  const [after, before] = await Promise.all([trialsOf(flagsAfter), trialsOf(flagsBefore)]);
  // The nodes get a new password before NATS does.
  const awaitsReload = differs('nats-password') && !changedElsewhere.includes('nats-password');
  const isEarly = ({ outcome }: LoginTrial): boolean => awaitsReload && outcome === 'wrong login';
  const failures = after.filter((trial) => !isAccepted(trial) && !isEarly(trial));
  const isLockedOut = after.every(({ outcome }) => outcome === 'unreachable') && before.some(isAccepted);
  const worse = failures.find((trial) => isWorse(trial, before)) ?? (isLockedOut ? failures[0] : undefined);
  const textOf = ({ server, reason }: LoginTrial) =>
    `${name} cannot log in ${server && `at ${server} `}with the new files: ${reason}`;
  if (worse !== undefined) throw new ConfigError(textOf(worse));
  const notes = failures.map((trial) => `Warning: ${textOf(trial)}`);
  if (after.some(isEarly)) {
    notes.push(`NATS does not accept the new password yet. Update all nodes and reload NATS before ${name} restarts.`);
  }
  return notes;
}

async function trialsOf(flags: Flags): Promise<readonly LoginTrial[]> {
  try {
    const values = resolveOptions(loginOptions, { flags: { ...flags, 'config-file': undefined }, environment: {} });
    return await tryLogin({ ...natsAccess(values, values.servers), dial_timeout_ms: DIAL_TIMEOUT_MS });
  } catch (error) {
    return [{ server: '', outcome: 'wrong files', reason: errorText(error) }];
  }
}

/** A new server is compared with all earlier servers. A rejected password shows that the TLS files were accepted. */
function isWorse(trial: LoginTrial, before: readonly LoginTrial[]): boolean {
  const same = before.filter(({ server }) => server === trial.server);
  const gotFurther = (earlier: LoginTrial): boolean =>
    isAccepted(earlier) || (earlier.outcome === 'wrong login' && trial.outcome === 'wrong files');
  return isRefusal(trial) && (same.length > 0 ? same : before).some(gotFurther);
}
