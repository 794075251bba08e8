/** Starts one `quorate serve` as a child of `quorate up`. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { environmentName } from '../../server/config/config.js';
import { quoted } from '../../server/config/spellings.js';
import type { Option, Options } from '../../server/config/config.js';
import { etcdApiAccessOptions } from '../../server/options/etcd-api-options.js';
import { clusterOptions } from '../../server/options/node-options.js';

export const program = fileURLToPath(new URL('../../../deploy/bin/quorate', import.meta.url));

export interface NodeCommand {
  /** The command that starts it by hand. */
  readonly text: string;
  /** Starts the node; `onLine` receives every line of its output. */
  launch(onLine: (line: string) => void): ChildProcess;
}

export type NodeFlags = { readonly name: string } & Readonly<Record<string, string>>;

/** `own` are this node's flags, and `shared` are the flags of the whole cluster. */
export function nodeCommand(own: NodeFlags, shared: ReadonlyMap<string, string>): NodeCommand {
  const given = [...Object.entries(own), ...shared];
  const secrets = given.filter(([flag, text]) => isSecret(flag, text));
  const flags = given.filter(([flag, text]) => !isSecret(flag, text));
  const args = ['serve', ...flags.map(([flag, text]) => `--${flag}=${text}`)];
  return {
    text: commandLine([quoted(program), 'serve'], given),
    launch: (onLine) => {
      const child = spawn(process.execPath, [program, ...args], {
        env: childEnvironment(secrets),
        // The IPC channel closes however this process exits, and the node notices that.
        stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
        // In its own process group, so that Ctrl-C reaches it through this process, in order.
        detached: true,
      });
      for (const stream of [child.stdout, child.stderr]) {
        if (stream !== null) createInterface({ input: stream }).on('line', onLine);
      }
      return child;
    },
  };
}

function isSecret(flag: string, text: string): boolean {
  const option: Option<unknown> | undefined = (clusterOptions as Options)[flag];
  return option?.kind.secret?.(text) === true;
}

/** Secrets travel in the environment: a command line can be read by everyone on the machine. */
function childEnvironment(secrets: readonly (readonly [string, string])[]): NodeJS.ProcessEnv {
  const inherited = { ...process.env };
  // These reach the nodes as flags. Our configuration file may hold keys that only `up` knows.
  for (const flag of ['config-file', ...Object.keys({ ...clusterOptions, ...etcdApiAccessOptions })])
    delete inherited[environmentName(flag)];
  return { ...inherited, ...Object.fromEntries(secrets.map(([flag, text]) => [environmentName(flag), text])) };
}

/** Quoted for a shell. Secrets are left out; a note after it names the variables for them. */
export function commandLine(
  words: readonly string[],
  flags: readonly (readonly [flag: string, text: string])[],
  variableOf = environmentName,
): string {
  const open = flags.filter(([flag, text]) => !isSecret(flag, text));
  const variables = flags.filter((each) => !open.includes(each)).map(([flag]) => variableOf(flag));
  const line = [...words, ...open.map(([flag, text]) => quoted(`--${flag}=${text}`))].join(' ');
  return variables.length === 0 ? line : `${line}  # with ${variables.join(' and ')}`;
}
