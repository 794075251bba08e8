/** Reads etcd's configuration file. Its keys are the names of the flags, but for a few sections. */
import { flagOf, parseConfigFile, textOf } from '../options/config-file.js';
import { ConfigError } from '../options/config.js';
import { readPath } from '../options/spellings.js';
import { etcdFlags } from './flags.js';
import type { Note, Setting, Settings } from './types.js';

/** What each section puts before its keys to make them flags. */
const SECTIONS = new Map([
  ['client-transport-security', ''],
  ['peer-transport-security', 'peer-'],
  ['discovery-config', ''],
]);

/** The keys of those sections whose flags are named otherwise. No flag limits clients' common names. */
const FLAG_OF_KEY = new Map([
  ['allowed-cn', 'client-cert-allowed-hostname'],
  ['allowed-hostname', 'client-cert-allowed-hostname'],
  ['crl-file', 'client-crl-file'],
  ['peer-allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-allowed-hostname', 'peer-cert-allowed-hostname'],
]);

/** In the file, Go writes a duration as a number of nanoseconds. */
const DURATION = /(watch-progress-notify-interval|corrupt-check-time)$/;

export function readEtcdFile(given: string, notes: Note[]): Settings {
  const file = readPath(given);
  const refusal = (text: string) => new ConfigError(text);
  const settings = new Map<string, Setting>();
  const unknown: string[] = [];
  const take = (name: string, key: string, value: unknown): void => {
    if (!etcdFlags.has(name) || name === 'config-file') return void unknown.push(key);
    const [text, source] = [textOf(value), `${key} in ${file}`];
    if (text === undefined) throw refusal(`${source}: takes one value, or a list of them`);
    if (text.includes('\uFFFD')) throw refusal(`${source}: has characters that are not UTF-8: save the file as UTF-8`);
    if (text === '') return;
    const other = settings.get(name);
    if (other !== undefined) throw refusal(`${source} and ${other.source} set the same: leave one out`);
    settings.set(name, { text: DURATION.test(name) && /^\d+$/.test(text) ? `${text}ns` : text, source });
  };
  for (const [key, value] of Object.entries(parseConfigFile('--config-file', file, refusal))) {
    const prefix = SECTIONS.get(flagOf(key));
    if (prefix === undefined) take(flagOf(key), key, value);
    else if (typeof value !== 'object' || Array.isArray(value)) {
      throw refusal(`${key} in ${file}: takes indented keys, such as cert-file`);
    } else {
      for (const [inner, each] of Object.entries(value ?? {})) {
        const name = prefix + flagOf(inner);
        take(FLAG_OF_KEY.get(name) ?? name, `${key}.${inner}`, each);
      }
    }
  }
  if (unknown.length > 0) notes.push(['warn', 'unknown keys of --config-file are ignored', { file, keys: unknown }]);
  if (settings.size === 0) notes.push(['warn', '--config-file has no settings', { file }]);
  return settings;
}
