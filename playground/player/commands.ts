/** The commands of scenarios, of lessons and of the playground's buttons. */
import {
  type Configuration,
  type Entry,
  index,
  memberId,
  type MemberId,
  type ReadId,
  term,
} from '../../common/raft-types.js';
import { electionElapsed, otherVoters } from '../../machines/raft/election.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import { lastIndex } from '../../machines/raft/unstable-log.js';
import { type ChangeType, Cluster, defaultSettings, type Node, type Observer } from './cluster.js';
import { entryWords, mark, stateName } from './format.js';
import type { Waiting } from './network.js';
import type { RaftMachine } from './raft-actor.js';

/** What commands act on. The command `nodes` replaces the cluster. */
export interface Scene {
  readonly observer?: Observer;
  readonly machine: RaftMachine;
  cluster: Cluster;
}

/** A command's arguments: `deliver 2 3 from=1` has the plain words 2 and 3, and the named word `from`. */
interface Words {
  readonly plain: readonly string[];
  readonly named: ReadonlyMap<string, string>;
}

function wordsOf(all: readonly string[]): Words {
  const named = all.filter((word) => word.includes('=')).map((word) => word.split('=') as [string, string]);
  return { plain: all.filter((word) => !word.includes('=')), named: new Map(named) };
}

export function runCommand(scene: Scene, command: string): void {
  const [verb = '', ...words] = command.split(/\s+/);
  const run = verbs[verb];
  if (run === undefined) throw new Error(`unknown verb '${verb}'; known: ${Object.keys(verbs).join(', ')}`);
  run(scene, wordsOf(words));
}

const asId = (text: string): MemberId => memberId(BigInt(text));

/** The nodes that a command names, or all if it names none. */
const idsOf = (cluster: Cluster, plain: readonly string[]): readonly MemberId[] =>
  plain.length === 0 || plain[0] === 'all' ? [...cluster.nodes.keys()] : plain.map(asId);

/** `1,1,4` is a log of three entries with these terms; the first entry names the members. `4b` has another value. */
function logOf(terms: string, configuration: Configuration): readonly Entry[] {
  return terms.split(',').map((word, i): Entry => {
    const at = { index: index(i + 1), term: term(Number.parseInt(word)) };
    if (i === 0) return { ...at, kind: 'configuration', configuration };
    return { ...at, kind: 'command', data: new TextEncoder().encode(`e${i + 1}${word.replace(/^\d+/, '')}`) };
  });
}

function addNodes(scene: Scene, { plain, named }: Words): void {
  const count = Number(plain[0]);
  const learners = named.get('learners')?.split(',') ?? [];
  const outside = named.get('outside')?.split(',') ?? [];
  const trim = Number(named.get('trim') ?? defaultSettings.log_entries_before_trim);
  const settings = {
    ...defaultSettings,
    heartbeat_ticks: Number(named.get('heartbeat') ?? defaultSettings.heartbeat_ticks),
    election_ticks: Number(named.get('election') ?? defaultSettings.election_ticks),
    pipelines: named.get('pipelines') === 'true',
    log_entries_before_trim: trim,
    log_entries_kept: Number(named.get('kept') ?? Math.floor(trim / 2)),
    seed: Number(named.get('seed') ?? defaultSettings.seed),
  };
  scene.cluster = new Cluster(scene.machine, settings, scene.observer);
  const ids = Array.from({ length: count }, (_, i) => memberId(BigInt(i + 1)));
  const member = (id: MemberId) => ({ id, name: `n${id}` });
  const configuration: Configuration = {
    voters: ids.filter((id) => !learners.includes(`${id}`) && !outside.includes(`${id}`)).map(member),
    learners: ids.filter((id) => learners.includes(`${id}`)).map(member),
  };
  for (const id of ids) {
    const log = logOf(named.get(`log${id}`) ?? named.get('log') ?? '1', configuration);
    const lastTerm = log.at(-1)?.term ?? 1;
    const currentTerm = term(Number(named.get(`term${id}`) ?? lastTerm));
    scene.cluster.add(id, configuration, log, { currentTerm, votedFor: null, commitIndex: index(1) });
  }
  // Discards what the nodes print as they start.
  scene.cluster.takeLines();
}

/** `2 3 [from=1] [type=heartbeat]` selects by receiver, and `position=0` by the place among the waiting messages. */
function messageFilter(cluster: Cluster, { plain, named }: Words): (envelope: Waiting) => boolean {
  if (named.has('position')) {
    const chosen = cluster.network.messages[Number(named.get('position'))];
    return (envelope) => envelope === chosen;
  }
  const from = named.get('from');
  const type = named.get('type');
  return (envelope) =>
    plain.includes(`${envelope.to}`) &&
    (from === undefined || `${envelope.from}` === from) &&
    (type === undefined || envelope.message.type === type);
}

function tick({ cluster }: Scene, { plain, named }: Words, defaultTimes = 1): void {
  const times = Number(named.get('times') ?? defaultTimes);
  for (let i = 0; i < times; i++) {
    for (const id of idsOf(cluster, plain)) cluster.tick(id);
  }
}

/** Ticks for an election timeout, and prints only the ticks that have effects. */
function elapse(scene: Scene, words: Words): void {
  const { cluster } = scene;
  const lines = cluster.outputOf(() => tick(scene, words, cluster.settings.election_ticks));
  for (const [i, line] of lines.entries()) {
    // Effects are printed indented, below their event.
    const hasEffects = lines[i + 1]?.startsWith('  ') === true;
    if (!line.endsWith(' tick') || hasEffects) cluster.print(line);
  }
}

/** Ticks one node until its election is due, and prints only the last tick. */
function campaign({ cluster }: Scene, { plain }: Words): void {
  const id = asId(plain[0] ?? '');
  let lines: readonly string[] = [];
  for (let i = 0; i < cluster.wait_ticks_max; i++) {
    lines = cluster.outputOf(() => cluster.tick(id, 'election is due'));
    const snapshot = cluster.node(id).actor?.getSnapshot();
    if (snapshot !== undefined && !['follower', 'learner'].includes(roleOf(snapshot))) break;
  }
  for (const line of lines) cluster.print(line);
}

/** Ticks one node until its election timer runs out, and prints only the last tick. */
function timeout({ cluster }: Scene, { plain }: Words): void {
  const id = asId(plain[0] ?? '');
  const context = cluster.node(id).actor?.getSnapshot().context;
  if (context === undefined) return;
  for (let left = context.timeout_ticks - electionElapsed(context); left > 1; left--) {
    cluster.outputOf(() => cluster.tick(id));
  }
  cluster.tick(id, 'times out');
}

/** A node times out and wins the pre-vote, whatever the others would have answered. Safety must not depend on them. */
function nominate(scene: Scene, words: Words): void {
  const { cluster } = scene;
  const id = asId(words.plain[0] ?? '');
  timeout(scene, words);
  const context = cluster.node(id).actor?.getSnapshot().context;
  if (context === undefined) return;
  const grant = { term: term(context.hardState.currentTerm + 1), campaign: context.campaign, voteGranted: true };
  for (const from of otherVoters(context)) {
    if (cluster.node(id).actor?.getSnapshot().matches('preCandidate') !== true) return;
    cluster.send(id, { type: 'preVoteResponse', from, ...grant }, `is given the pre-vote of ${from}`);
  }
}

/** The command that follows a verb such as `quietly`. */
const innerCommand = ({ plain, named }: Words): string =>
  [...plain, ...[...named].map(([key, value]) => `${key}=${value}`)].join(' ');

const verbs: Readonly<Record<string, (scene: Scene, words: Words) => void>> = {
  /**
   * nodes 3 [learners=4] [outside=5] [log=1,1,2] [log2=…] [term2=…] [trim=… kept=…] [heartbeat=…] [election=…]
   * [pipelines=true] [seed=…]
   */
  nodes: addNodes,
  tick,
  elapse,
  campaign,
  timeout,
  nominate,
  wait({ cluster }, { plain }) {
    cluster.wait(idsOf(cluster, plain));
  },
  /** Delivers the messages in flight to the nodes. If no message or write is pending, time passes. */
  step({ cluster }, { plain }) {
    const ids = idsOf(cluster, plain);
    if (cluster.hasWork(ids)) cluster.exchange(ids);
    else cluster.wait(ids);
  },
  /** Ticks the first named node `times` times. After each tick, all named nodes exchange their messages. */
  idle({ cluster }, { plain, named }) {
    for (let i = 0; i < Number(named.get('times')); i++) {
      cluster.tick(asId(plain[0] ?? ''));
      cluster.stabilize(idsOf(cluster, plain));
    }
  },
  /** propose 1 a b [term=…] [bytes=…]: proposes two commands at node 1, each padded to `bytes`. */
  propose({ cluster }, { plain, named }) {
    const [id = '', ...texts] = plain;
    const inTerm = named.get('term');
    cluster.propose(
      asId(id),
      texts,
      inTerm === undefined ? undefined : Number(inTerm),
      Number(named.get('bytes') ?? 0),
    );
  },
  write({ cluster }, { plain, named }) {
    for (const id of idsOf(cluster, plain)) cluster.write(id, Number(named.get('count') ?? Number.POSITIVE_INFINITY));
  },
  report({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.reportAll(id);
  },
  deliver({ cluster }, words) {
    const fits = messageFilter(cluster, words);
    const count = Number(words.named.get('count') ?? cluster.network.messages.filter(fits).length);
    for (let i = 0; i < count; i++) cluster.deliver(fits);
  },
  /** Delivers a message and keeps a copy of it waiting. */
  repeat({ cluster }, words) {
    const found = cluster.network.messages.find(messageFilter(cluster, words));
    if (found === undefined) throw new Error('no such message waits');
    cluster.network.messages.push(found);
    cluster.deliver(messageFilter(cluster, words));
  },
  drop({ cluster }, words) {
    cluster.network.drop(messageFilter(cluster, words));
  },
  /** Holds the chosen messages back until `deliver` selects them. */
  delay({ cluster }, words) {
    const chosen = cluster.network.messages.filter(messageFilter(cluster, words));
    for (const envelope of chosen) cluster.network.delayed.add(envelope);
  },
  /** The named nodes reach only each other. Without names, the partition ends. */
  partition({ cluster }, { plain }) {
    cluster.network.partition(plain.map(asId));
  },
  isolate({ cluster }, { plain }) {
    for (const id of plain) cluster.network.isolate(asId(id));
  },
  heal({ cluster }, { plain }) {
    for (const id of plain) cluster.network.isolated.delete(asId(id));
  },
  stabilize({ cluster }, { plain }) {
    cluster.stabilize(idsOf(cluster, plain));
  },
  /** Runs a command and prints none of its output. */
  quietly(scene, words) {
    scene.cluster.outputOf(() => runCommand(scene, innerCommand(words)));
  },
  /** Runs a command that may fail, and prints the error. A node whose chart has thrown stops. */
  try(scene, words) {
    try {
      runCommand(scene, innerCommand(words));
    } catch (error) {
      scene.cluster.print(`  error: ${error instanceof Error ? error.message : String(error)}`);
      scene.cluster.crashFailed();
    }
  },
  crash({ cluster }, { plain }) {
    for (const id of plain) cluster.crash(asId(id));
  },
  /** A stopped node loses its applied state, and keeps its log. */
  damage({ cluster }, { plain }) {
    for (const id of plain) cluster.loseState(asId(id));
  },
  /** The node crashes, and its disk zeroes the last entry of its log, unless that is applied. It restarts at once. */
  zero(scene, { plain: [id = ''] }) {
    runCommand(scene, `crash ${id}`);
    const { log, state } = scene.cluster.node(asId(id));
    if (log.last > Math.max(1, state.index)) log.loseLast();
    runCommand(scene, `restart ${id}`);
  },
  restart({ cluster }, { plain }) {
    for (const id of plain) {
      cluster.start(asId(id));
      cluster.print(statusWords(cluster.node(asId(id))));
    }
  },
  /** The node crashes and restarts at once. */
  reboot(scene, { plain: [id = ''] }) {
    runCommand(scene, `crash ${id}`);
    runCommand(scene, `restart ${id}`);
  },
  status({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.print(statusWords(cluster.node(id)));
  },
  log({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.print(logWords(cluster.node(id)));
  },
  messages({ cluster }) {
    const waiting = cluster.network.messages.map(({ from, to, message }) => `${from}->${to} ${message.type}`);
    cluster.print(waiting.length === 0 ? 'none' : waiting.join(', '));
  },
  /** read 2 7: a client asks node 2 for a linearizable read, which gets the id 7. */
  read({ cluster }, { plain: [node = '', id = ''] }) {
    cluster.send(asId(node), { type: 'clientRead', id: Number(id) as ReadId }, `is asked read ${id}`);
  },
  transfer({ cluster }, { plain: [node = '', target] }) {
    const to = target === undefined ? null : asId(target);
    cluster.send(
      asId(node),
      { type: 'transferLeadership', target: to },
      `is asked to hand over to ${target ?? 'anyone'}`,
    );
  },
  /** change 1 addLearner 4: node 1 is asked to add node 4. */
  change({ cluster }, { plain: [node = '', type = '', who = ''] }) {
    cluster.change(asId(node), type as ChangeType, asId(who));
  },
  /** The nodes look for a leader, as they do when they have known none since they started. */
  seek({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.send(id, { type: 'discoverLeader' }, 'seeks a leader');
  },
  /** gone 2 3 leader=1 [times=…]: NATS reports "no responders" on the leader's subject to these nodes. */
  gone({ cluster }, { plain, named }) {
    const leader = asId(named.get('leader') ?? '');
    for (let i = 0; i < Number(named.get('times') ?? 1); i++) {
      for (const id of idsOf(cluster, plain)) {
        const current = cluster.node(id).actor?.getSnapshot().context.hardState.currentTerm ?? term(0);
        cluster.send(id, { type: 'leader.gone', leader, term: current }, `is told that ${leader} is gone`);
      }
    }
  },
  /** silent 1 client: the node finds that its link of this name is down. */
  silent({ cluster }, { plain: [node = '', link = ''] }) {
    cluster.send(asId(node), { type: 'link.down', link: link as 'client' }, `finds its ${link} link silent`);
  },
};

function statusWords({ id, actor }: Node): string {
  if (actor === null) return `${id} is down`;
  const { value, context } = actor.getSnapshot();
  const { hardState, leader, lastApplied, persistedIndex } = context;
  const stored = `last ${lastIndex(context)} persisted ${persistedIndex}`;
  const ends = `${stored} commit ${hardState.commitIndex} applied ${lastApplied}`;
  const rows = [...context.progress].map(
    ([to, row]) => `\n  ${to} ${row.state} match ${row.matchIndex} next ${row.nextIndex}`,
  );
  return `${id} ${stateName(value)} t${hardState.currentTerm} leader ${leader ?? '-'} ${ends}${rows.join('')}`;
}

function logWords({ id, log }: Node): string {
  return [`${id} log from ${mark(log.start)}`, ...log.all.map((entry) => `  ${entryWords(entry)}`)].join('\n');
}
