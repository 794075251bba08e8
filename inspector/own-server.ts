/** `quorate inspect --data-dir`: finds the flags that connect to a node's own NATS server. */
import { existsSync } from 'node:fs';
import { readOwnServer } from '../server/own-nats/client-access.js';
import { notOverridden } from '../server/config/client-settings.js';
import { collectTexts, ConfigError, type Given, type Options } from '../server/config/config.js';
import { bare, readPath } from '../server/config/spellings.js';
import { filesIn } from '../server/own-nats/files.js';

/** Adds the connection settings from the data directory, except those that the user has given. */
export function withOwnServer(options: Options, given: Given): Given {
  const texts = [...collectTexts(options, given)].map(([flag, { text }]) => [flag, text] as const);
  const settings = new Map(texts.filter(([, text]) => bare(text) !== ''));
  const text = settings.get('data-dir');
  if (text === undefined) return given;
  const directory = readPath(text);
  // A node's environment or configuration file sets --data-dir even if the node uses external NATS servers.
  const isInherited = given.flags['data-dir'] === undefined;
  if (isInherited && (settings.has('servers') || !existsSync(filesIn(directory).client))) return given;
  const saved = readOwnServer(directory, settings, (message) => new ConfigError(message));
  return { ...given, flags: { ...given.flags, ...Object.fromEntries(notOverridden(saved, settings)) } };
}
