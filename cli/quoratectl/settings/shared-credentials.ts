/**
 * The NATS credentials in the variables of `quorate`, such as QUORATE_NATS_PASSWORD. They may be meant for a node on
 * the same machine, so they count only where quoratectl's own settings do not get it in.
 */
import { besides, type Environment, type Settings } from '../../../server/config/client-settings.js';
import type { CommandLine } from '../command-line/arguments.js';
import type { Globals } from '../globals.js';
import { needsCluster } from './settings.js';

const FLAGS = [
  'nats-user',
  'nats-password',
  'nats-token',
  'nats-nkey',
  'nats-creds',
  'inbox-prefix',
  'cacert',
  'cert',
  'key',
];

/** The settings to add to the command line. Empty if it needs none. */
export async function sharedCredentials(line: CommandLine, environment: Environment): Promise<Settings> {
  const valueOf = (flag: string): string => environment[`QUORATE_${flag.toUpperCase().replaceAll('-', '_')}`] ?? '';
  const shared = besides(new Map(FLAGS.map((flag) => [flag, valueOf(flag)])), line.settings);
  if (shared.size === 0 || line.helpWanted || !needsCluster(line.command)) return new Map();
  const { lacksCredentials } = await import('../cluster/connect.js');
  return (await lacksCredentials(line.flags as Globals)) ? shared : new Map();
}
