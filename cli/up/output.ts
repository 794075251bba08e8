/** The output of `quorate up`: what runs where, and commands that work as printed. */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { plural } from '../../common/text/amounts.js';
import { withoutSecrets } from '../../transport/nats/server-urls.js';
import { environmentName } from '../../server/config/config.js';
import { natsOptions } from '../../server/options/node-options.js';
import { quoted } from '../../server/config/spellings.js';
import { commandLine, program } from './node-process.js';

export interface Running {
  readonly names: readonly string[];
  readonly clusterName: string;
  readonly servers: readonly string[];
  /** The given credentials for NATS servers that were already running. */
  readonly access: ReadonlyMap<string, string>;
  readonly directory: string;
  readonly logs: string;
  /** For etcd clients, and for scraping. */
  readonly clientUrls: readonly string[];
  readonly metricsUrls: readonly string[];
}

/** The user's shell, as far as it is known. */
export interface Shell {
  /** Null: the shell is in another directory than this process, as it may be with `npm start`. */
  readonly folder: string | null;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export function whatRuns(running: Running, shell: Shell): string {
  const { names, servers, clientUrls, metricsUrls, directory, logs } = running;
  const rows = [
    [plural(servers.length, 'NATS server'), servers.map(withoutSecrets)],
    [plural(names.length, 'node'), names],
    ['etcd clients', clientUrls],
    ['metrics', metricsUrls],
    ['data', [nearest(directory, shell)]],
    ['logs', [nearest(logs, shell)]],
  ] as const;
  const shown = rows.filter(([, items]) => items.length > 0);
  return shown.map(([what, items]) => `${`${what}:`.padEnd(14)}${items.join(', ')}\n`).join('');
}

export function whatToTry(running: Running, shell: Shell): string {
  const tries = [
    ['quoratectl', 'put', 'greeting', 'hello'],
    ['quoratectl', 'get', 'greeting'],
    ['quorate', 'inspect'],
  ] as const;
  const lines = tries.map(([name, ...words]) => `  ${commandFor(running, shell, name, words)}\n`);
  return `Try, in another shell:\n${lines.join('')}`;
}

/** A call of one of our programs that reaches the running cluster. */
export function commandFor(running: Running, shell: Shell, name: string, words: readonly string[]): string {
  const variable = (flag: string) => environmentName(flag).replace('QUORATE', name.toUpperCase());
  return commandLine([callOf(name, shell), ...words], flagsTo(running, shell, variable), variable);
}

/** The flags that a client needs to find the cluster, unless the defaults do. */
function flagsTo(
  { servers, clusterName, access }: Running,
  { environment }: Shell,
  variable: (flag: string) => string,
): readonly (readonly [string, string])[] {
  const location = [
    ['servers', servers.join(','), 'nats://127.0.0.1:4222'],
    ['cluster-name', clusterName, 'quorate'],
  ] as const;
  return [
    // A variable may name another cluster, whose data the sample commands must not touch.
    ...location
      .filter(([flag, text, usual]) => text !== usual || environment[variable(flag)] !== undefined)
      .map(([flag, text]) => [flag, text] as const),
    ...[...access].filter(([flag]) => flag in natsOptions),
  ];
}

/** The path of one of our programs, as the user's shell runs it. */
export function callOf(name: string, shell: Shell): string {
  const path = nearest(join(dirname(program), name), shell);
  return quoted(path.includes('/') ? path : `./${path}`);
}

/** The shell that started this process. */
export function ownShell(): Shell {
  const { INIT_CWD: began } = process.env;
  const here = process.cwd();
  const hasMoved = began !== undefined && existsSync(began) && realpathSync(began) !== realpathSync(here);
  return { folder: hasMoved ? null : here, environment: process.env };
}

/** The shorter of the relative and the absolute path. */
function nearest(path: string, { folder }: Shell): string {
  if (folder === null) return path;
  const near = relative(folder, path) || '.';
  return near.length < path.length ? near : path;
}
