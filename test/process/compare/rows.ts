/** The table of the comparison: commands, and the situations in which each of them runs. */
import type { Site } from './site.js';

/** What a situation can do to a command that runs. */
export interface Controls {
  readonly site: Site;
  signal(signal: NodeJS.Signals): void;
  type(keys: string): void;
  closeTerminal(): void;
  floodAndCompact(): Promise<void>;
}

export interface Situation {
  /** The shell's line around `job`, which is the script that runs the command. */
  readonly around?: string;
  /** Words before and after the command. */
  readonly before?: string;
  readonly after?: string;
  /** What happens once the command has begun. */
  readonly act?: (run: Controls) => unknown;
  /** Standard output goes where it cannot be read. */
  readonly losesOutput?: true;
  /** Standard error, whose texts may change, is mixed into standard output. */
  readonly mixesOutput?: true;
  /** It harms the cluster. */
  readonly needsOwnCluster?: true;
  readonly beginsWithoutMember?: true;
}

const atTerminal = (line: string): string => `exec script -qec '${line}; true' /dev/null`;
const terminal = { around: atTerminal('job'), after: '2>&1', mixesOutput: true } as const;
const signalling = (signal: NodeJS.Signals): Situation => ({ act: (run) => run.signal(signal) });
const closeTerminal = (run: Controls) => run.closeTerminal();

export const situations = {
  'a pipe': {},
  'a slow pipe': { around: 'job | dd bs=64 status=none' },
  'a terminal': { around: atTerminal('job') },
  'a closed output': { around: 'mkfifo closed; exec 3<>closed >closed 3<&-; job', losesOutput: true },
  'a full output': { after: '>/dev/full', losesOutput: true },
  'a full log': { after: '>/dev/full 2>&1', losesOutput: true },
  'a warning and a full log': { before: 'env QUORATECTL_DEBUG=true', after: '>/dev/full 2>&1', losesOutput: true },
  nohup: { before: 'nohup' },

  SIGTERM: signalling('SIGTERM'),
  SIGINT: signalling('SIGINT'),
  SIGHUP: signalling('SIGHUP'),
  SIGQUIT: signalling('SIGQUIT'),
  SIGUSR1: signalling('SIGUSR1'),
  SIGKILL: signalling('SIGKILL'),
  'Ctrl-C': { ...terminal, act: (run) => run.type('\x03') },
  'SIGINT from a program at a terminal': { ...terminal, ...signalling('SIGINT') },
  'its terminal closes': { ...terminal, act: closeTerminal },
  "a task runner's terminal closes": { around: atTerminal('job </dev/null | cat'), act: closeTerminal },
  'nohup, and its terminal closes': { around: atTerminal('job </dev/null | cat'), before: 'nohup', act: closeTerminal },

  'no member': {
    needsOwnCluster: true,
    beginsWithoutMember: true,
    before: 'env QUORATECTL_COMMAND_TIMEOUT=1s QUORATECTL_DIAL_TIMEOUT=10s',
  },
  'an outage': { needsOwnCluster: true, act: (run) => run.site.stopMember() },
  'a paused reader and a compaction': { needsOwnCluster: true, act: (run) => run.floodAndCompact() },
} satisfies Record<string, Situation>;

export type SituationName = keyof typeof situations;

export interface Command {
  /** For bash. `$NAME` is a key that only this run uses, `$LEASE` a lease, and `$PORT` a free port. */
  readonly line: string;
  /** What it prints when it has begun. Without this, it ends by itself. */
  readonly begun?: RegExp;
  /** It prints for people, in words that may change. */
  readonly isForPeople?: true;
  /** The situations that it does not outlive. */
  readonly ends: readonly SituationName[];
  /** Those that it outlives. It then gets SIGTERM. */
  readonly outlives?: readonly SituationName[];
}

const outputs = ['a pipe', 'a slow pipe', 'a terminal', 'a closed output', 'a full output'] as const;
const hangUps = ['SIGHUP', 'its terminal closes', "a task runner's terminal closes"] as const;
const stops = ['SIGTERM', 'SIGINT', 'Ctrl-C', 'SIGINT from a program at a terminal'] as const;
const nohup = 'nohup, and its terminal closes';
const ofServers = {
  isForPeople: true,
  ends: [...stops, "a task runner's terminal closes"],
  outlives: [nohup],
} as const;

export const commands = {
  get: {
    line: 'quoratectl get data/ --prefix',
    ends: [...outputs, 'no member'],
  },
  export: { line: 'quoratectl export data/', ends: outputs },
  ls: { line: 'quoratectl ls data/', ends: outputs },
  log: { line: 'quoratectl log data/small -w json', ends: ['a pipe', 'a closed output', 'a full output'] },
  doctor: { line: 'quoratectl doctor', isForPeople: true, ends: ['a full output', 'no member'] },
  'quoratectl --help': { line: 'quoratectl --help', isForPeople: true, ends: ['a closed output', 'a full output'] },
  'quorate --version': { line: 'quorate --version', ends: ['a pipe', 'a closed output', 'a full output'] },
  'lock -- exit 7': {
    line: `quoratectl lock $NAME -- sh -c 'exit 7'`,
    ends: ['a pipe', 'a terminal', 'a full log', 'a warning and a full log'],
  },
  'lock -- trap': {
    line: `quoratectl lock $NAME -- sh -c 'trap "echo trapped" HUP; kill -HUP $$; echo done'`,
    ends: ['a pipe', 'a terminal', 'nohup'],
  },

  watch: {
    line: 'quoratectl watch data/small --rev 1',
    begun: /value/,
    ends: [...stops, ...hangUps, 'SIGQUIT', 'a closed output', 'a full output'],
    outlives: [nohup, 'SIGUSR1'],
  },
  'watch --command-timeout': {
    line: 'quoratectl watch data/small --rev 1 --command-timeout 10s',
    begun: /value/,
    ends: ['an outage'],
  },
  'watch --prefix': {
    line: 'quoratectl watch data/small --prefix --rev 1',
    begun: /value/,
    ends: [],
    outlives: ['a paused reader and a compaction'],
  },
  'watch -- sleep': {
    line: `quoratectl watch data/small --rev 1 -- sh -c 'echo begun; exec sleep 600'`,
    begun: /begun/,
    ends: ['SIGTERM', 'Ctrl-C', 'SIGHUP'],
    outlives: [nohup],
  },
  lock: {
    line: 'quoratectl lock $NAME --ttl 600',
    begun: /\/\w+\s/,
    ends: [...stops, ...hangUps, 'SIGQUIT', 'SIGKILL', 'a full output'],
    outlives: [nohup, 'SIGUSR1', 'a closed output', 'an outage'],
  },
  'lock -- sleep': {
    line: `quoratectl lock $NAME --ttl 600 -- sh -c 'echo begun; exec sleep 600'`,
    begun: /begun/,
    ends: [...stops, ...hangUps, 'SIGKILL'],
    outlives: [nohup, 'an outage'],
  },
  elect: { line: 'quoratectl elect $NAME me', begun: /^me\s/m, ends: [...stops, 'SIGHUP'], outlives: [nohup] },
  'elect --listen': {
    line: 'quoratectl elect --listen boss',
    begun: /^me\s/m,
    ends: ['SIGTERM', 'SIGINT', 'Ctrl-C', 'a closed output', 'a full output'],
  },
  'lease keep-alive': {
    line: 'quoratectl lease keep-alive $LEASE',
    begun: /TTL\(\d+\)\s/,
    ends: ['SIGTERM', 'SIGINT', 'Ctrl-C', 'SIGHUP', 'a closed output', 'a full output'],
    outlives: [nohup],
  },
  top: { line: 'quoratectl top', begun: /\w/, isForPeople: true, ends: ['Ctrl-C', 'its terminal closes'] },
  'a password prompt': { line: 'quoratectl --user somebody get data/small', begun: /Password/, ends: ['Ctrl-C'] },

  'test-server': { line: 'quorate test-server --members 1', begun: /"ready"/, ...ofServers },
  inspect: { line: 'quorate inspect --servers $QUORATECTL_SERVERS --port 0', begun: /http:/, ...ofServers },
  up: {
    line: 'quorate up --nodes 1 --nats-port $PORT --nats-server-path "$NATS_SERVER"',
    begun: /^ready: cluster/m,
    ...ofServers,
  },
  serve: {
    line: 'quorate serve --name n1 --cluster-name $NAME --servers $QUORATECTL_SERVERS --initial-members n1',
    begun: /^ready: /m,
    isForPeople: true,
    ends: ['SIGTERM', 'Ctrl-C', 'its terminal closes'],
    outlives: [nohup, 'SIGHUP'],
  },
} satisfies Record<string, Command>;

export type CommandName = keyof typeof commands;
