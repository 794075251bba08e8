/**
 * Tries a node's new NATS login before it replaces the installed one. It stops only a login that does worse, so an
 * outage or an expired certificate blocks no repair.
 */
import { isRefusal, type LoginTrial } from '../../../common/operations/status.js';
import { ConfigError, resolveOptions } from '../../../server/config/config.js';
import { natsAccess } from '../../../server/options/nats-options.js';
import { natsOptions, serveOptions } from '../../../server/options/node-options.js';
import { errorText } from '../../../server/process/error-text.js';
import { isAccepted, tryLogin } from '../../../transport/nats/dial/trial.js';
import type { Flags } from '../plan.js';
import type { Installation } from './installation.js';

const loginOptions = { ...natsOptions, servers: serveOptions.servers };
const DIAL_TIMEOUT_MS = 5_000;

/** Returns notes for the operator, or throws. */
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

/** A new server is compared with all earlier ones. A server that refuses a password has accepted the TLS files. */
function isWorse(trial: LoginTrial, before: readonly LoginTrial[]): boolean {
  const same = before.filter(({ server }) => server === trial.server);
  const gotFurther = (earlier: LoginTrial): boolean =>
    isAccepted(earlier) || (earlier.outcome === 'wrong login' && trial.outcome === 'wrong files');
  return isRefusal(trial) && (same.length > 0 ? same : before).some(gotFurther);
}
