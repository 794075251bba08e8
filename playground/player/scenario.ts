/**
 * Runs a scenario: blocks of commands, `----`, and the expected output. `UPDATE=1` rewrites the expected output; read
 * and understand it before committing it.
 */
import type { Configuration, Entry, MemberId, ReadId } from '../../common/raft-types.js';
import { index, memberId, term } from '../../common/raft-types.js';
import { raftChart } from '../../machines/raft/raft.machine.js';
import type { RaftMachine } from './raft-actor.js';
import { asId, Cluster, type Observer, settings, type Waiting } from './cluster.js';
import { logWords, statusWords } from './status.js';

export interface Block {
  readonly comment: readonly string[];
  readonly commands: readonly string[];
  readonly expected: string;
}

export function parse(text: string): readonly Block[] {
  return text
    .split(/\n\n+(?=[#a-z])/)
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => {
      const [above = '', below = ''] = part.split(/\n?^----\n?/m);
      const lines = above.split('\n').filter((line) => line !== '');
      return {
        comment: lines.filter((line) => line.startsWith('#')),
        commands: lines.filter((line) => !line.startsWith('#')),
        expected: below.trimEnd(),
      };
    });
}

export function print(blocks: readonly (Block & { readonly output: string })[]): string {
  return (
    blocks
      .map(({ comment, commands, output: output }) =>
        [...comment, ...commands, ...(commands.length === 0 ? [] : ['----', ...(output === '' ? [] : [output])])].join(
          '\n',
        ),
      )
      .join('\n\n') + '\n'
  );
}

export interface Played {
  readonly blocks: readonly (Block & { readonly output: string })[];
  /** Every state that some node was in. */
  readonly visited: ReadonlySet<string>;
}

/** Plays on `machine`; `onOutput` receives each block's output, and may stop the run by throwing. */
export function play(
  blocks: readonly Block[],
  machine: RaftMachine = raftChart,
  onOutput: (block: Block, output: string) => void = () => undefined,
): Played {
  const scene: Scene = { machine, cluster: new Cluster(machine) };
  const output = blocks.map((block) => {
    for (const command of block.commands) runCommand(scene, command);
    const words = scene.cluster.takeLines();
    onOutput(block, words);
    return { ...block, output: words };
  });
  return { blocks: output, visited: scene.cluster.visited };
}

export interface Scene {
  readonly observer?: Observer;
  readonly machine: RaftMachine;
  cluster: Cluster;
}

interface Words {
  readonly plain: readonly string[];
  readonly named: ReadonlyMap<string, string>;
}

function wordsOf(command: string): Words {
  const all = command.split(/\s+/).slice(1);
  const named = all.filter((word) => word.includes('=')).map((word) => word.split('=') as [string, string]);
  return { plain: all.filter((word) => !word.includes('=')), named: new Map(named) };
}

export function runCommand(scene: Scene, command: string): void {
  const verb = command.split(/\s+/)[0] ?? '';
  const run = verbs[verb];
  if (run === undefined) throw new Error(`unknown verb '${verb}'; known: ${Object.keys(verbs).join(', ')}`);
  run(scene, wordsOf(command));
}

const idsOf = (cluster: Cluster, plain: readonly string[]): readonly MemberId[] =>
  plain.length === 0 || plain[0] === 'all' ? [...cluster.nodes.keys()] : plain.map(asId);

/** `1,1,4` is a log of three entries with these terms; the first entry names the members. */
function logOf(terms: string, configuration: Configuration): readonly Entry[] {
  return terms.split(',').map((word, i): Entry => {
    const at = { index: index(i + 1), term: term(Number(word)) };
    if (i === 0) return { ...at, kind: 'configuration', configuration };
    return { ...at, kind: 'command', data: new TextEncoder().encode(`e${i + 1}`) };
  });
}

function addNodes(scene: Scene, { plain, named }: Words): void {
  const count = Number(plain[0]);
  const learners = (named.get('learners') ?? '').split(',').filter((id) => id !== '');
  const outside = (named.get('outside') ?? '').split(',').filter((id) => id !== '');
  const before = Number(named.get('trim') ?? 1000);
  const kept = Number(named.get('kept') ?? Math.floor(before / 2));
  scene.cluster = new Cluster(scene.machine, { before, kept }, scene.observer);
  const ids = Array.from({ length: count }, (_, i) => memberId(BigInt(i + 1)));
  const member = (id: MemberId) => ({ id, name: `n${id}` });
  const configuration: Configuration = {
    voters: ids.filter((id) => !learners.includes(`${id}`) && !outside.includes(`${id}`)).map(member),
    learners: ids.filter((id) => learners.includes(`${id}`)).map(member),
  };
  for (const id of ids) {
    const log = logOf(named.get(`log${id}`) ?? named.get('log') ?? '1', configuration);
    const last = log[log.length - 1]?.term ?? 1;
    const current = term(Number(named.get(`term${id}`) ?? last));
    scene.cluster.add(id, configuration, log, { currentTerm: current, votedFor: null, commitIndex: index(1) });
  }
  scene.cluster.takeLines();
}

/** `2 3 [from=1] [type=heartbeat]` selects by receiver, and `position=0` by the place among the waiting messages. */
function messageFilter(cluster: Cluster, { plain, named }: Words): (envelope: Waiting) => boolean {
  if (named.has('position')) {
    const chosen = cluster.messages[Number(named.get('position'))];
    return (envelope) => envelope === chosen;
  }
  const [from, type] = [named.get('from'), named.get('type')];
  return (envelope) =>
    plain.includes(`${envelope.to}`) &&
    (from === undefined || `${envelope.from}` === from) &&
    (type === undefined || envelope.message.type === type);
}

/** Time passes at the nodes until one of them acts, or until it is clear that none will. */
function wait({ cluster }: Scene, { plain }: Words): void {
  for (let i = 0; i < 3 * settings.election_ticks; i++) {
    const acted = idsOf(cluster, plain).map((id) => cluster.send(id, { type: 'tick', now_ms: 0 }, 'tick'));
    if (acted.includes(true)) return;
  }
}

const verbs: Readonly<Record<string, (scene: Scene, words: Words) => void>> = {
  /** nodes 3 [learners=4] [outside=5] [log=1,1,2] [log2=…] [term2=…] [trim=… kept=…] */
  nodes: addNodes,
  wait,
  /** Does the next thing that waits. If nothing waits, time passes. */
  step(scene, words) {
    if (!scene.cluster.step(idsOf(scene.cluster, words.plain))) wait(scene, words);
  },
  tick({ cluster }, { plain, named }) {
    for (let i = 0; i < Number(named.get('times') ?? 1); i++) {
      for (const id of idsOf(cluster, plain)) cluster.send(id, { type: 'tick', now_ms: 0 }, 'tick');
    }
  },
  /** Time passes without a word about ticks that do nothing. */
  elapse({ cluster }, { plain, named }) {
    const before = cluster.takeLines();
    for (let i = 0; i < Number(named.get('times') ?? settings.election_ticks); i++) {
      for (const id of idsOf(cluster, plain)) cluster.send(id, { type: 'tick', now_ms: 0 }, 'tick');
    }
    const lines = cluster.takeLines().split('\n');
    if (before !== '') cluster.print(before);
    lines.forEach((line, i) => {
      if (!line.endsWith(' tick') || lines[i + 1]?.startsWith('  ') === true) cluster.print(line);
    });
  },
  /** Time passes at the first node, while all that are named exchange their messages. */
  idle({ cluster }, { plain, named }) {
    for (let i = 0; i < Number(named.get('times')); i++) {
      cluster.send(asId(plain[0] ?? ''), { type: 'tick', now_ms: 0 }, 'tick');
      cluster.stabilize(idsOf(cluster, plain));
    }
  },
  /** Ticks one node until its election is due. */
  campaign({ cluster }, { plain }) {
    const id = asId(plain[0] ?? '');
    const before = cluster.takeLines();
    for (let i = 0; i < 3 * settings.election_ticks; i++) {
      cluster.takeLines();
      cluster.send(id, { type: 'tick', now_ms: 0 }, 'election is due');
      const value = cluster.node(id).actor?.getSnapshot().value;
      if (typeof value === 'string' || (value !== undefined && 'leader' in value)) break;
    }
    const output = cluster.takeLines();
    if (before !== '') cluster.print(before);
    cluster.print(output);
  },
  propose({ cluster }, { plain, named }) {
    const [id = '', ...texts] = plain;
    const inTerm = named.get('term');
    cluster.propose(asId(id), texts, inTerm === undefined ? undefined : Number(inTerm));
  },
  write({ cluster }, { plain, named }) {
    for (const id of idsOf(cluster, plain)) cluster.write(id, Number(named.get('count') ?? Number.POSITIVE_INFINITY));
  },
  report({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) while (cluster.report(id));
  },
  deliver({ cluster }, words) {
    const fits = messageFilter(cluster, words);
    const count = Number(words.named.get('count') ?? cluster.messages.filter(fits).length);
    for (let i = 0; i < count; i++) cluster.deliver(fits);
  },
  /** Delivers without taking it away: the network repeats a message. */
  repeat({ cluster }, words) {
    const found = cluster.messages.find(messageFilter(cluster, words));
    if (found === undefined) throw new Error('no such message waits');
    cluster.messages.push(found);
    cluster.deliver(messageFilter(cluster, words));
  },
  drop({ cluster }, words) {
    const fits = messageFilter(cluster, words);
    cluster.messages = cluster.messages.filter((envelope) => !fits(envelope));
  },
  /** The messages wait until `deliver` selects them. */
  delay({ cluster }, words) {
    for (const envelope of cluster.messages.filter(messageFilter(cluster, words))) cluster.delayed.add(envelope);
  },
  /** The named nodes reach only each other. Without names, the partition ends. */
  partition({ cluster }, { plain }) {
    cluster.partition(plain.map(asId));
  },
  isolate({ cluster }, { plain }) {
    for (const id of plain) cluster.isolate(asId(id));
  },
  heal({ cluster }, { plain }) {
    for (const id of plain) cluster.cut.delete(asId(id));
  },
  stabilize({ cluster }, { plain }) {
    cluster.stabilize(idsOf(cluster, plain));
  },
  /** Without a word: for what other scenarios show. */
  quietly(scene, { plain, named }) {
    const before = scene.cluster.takeLines();
    const options = [...named].map(([key, value]) => `${key}=${value}`);
    runCommand(scene, [...plain, ...options].join(' '));
    scene.cluster.takeLines();
    if (before !== '') scene.cluster.print(before);
  },
  crash({ cluster }, { plain }) {
    for (const id of plain) cluster.crash(asId(id));
  },
  /** What a stopped node has applied is lost; its log is whole. */
  damage({ cluster }, { plain }) {
    for (const id of plain) cluster.loseState(asId(id));
  },
  restart({ cluster }, { plain }) {
    for (const id of plain) {
      cluster.start(asId(id));
      cluster.print(statusWords(cluster.node(asId(id))));
    }
  },
  status({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.print(statusWords(cluster.node(id)));
  },
  log({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.print(logWords(cluster.node(id)));
  },
  messages({ cluster }) {
    cluster.print(
      cluster.messages.map(({ from, to, message }) => `${from}->${to} ${message.type}`).join(', ') || 'none',
    );
  },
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
  change({ cluster }, { plain: [node = '', type = '', who = ''] }) {
    cluster.change(asId(node), type as 'addLearner', asId(who));
  },
  /** The nodes have known no leader since they started. */
  seek({ cluster }, { plain }) {
    for (const id of idsOf(cluster, plain)) cluster.send(id, { type: 'discoverLeader' }, 'seeks a leader');
  },
  /** gone 2 3 leader=1 [times=…]: NATS tells these nodes that nobody listens at the leader's subject. */
  gone({ cluster }, { plain, named }) {
    const leader = asId(named.get('leader') ?? '');
    for (let i = 0; i < Number(named.get('times') ?? 1); i++) {
      for (const id of idsOf(cluster, plain)) {
        const current = cluster.node(id).actor?.getSnapshot().context.hardState.currentTerm ?? term(0);
        cluster.send(id, { type: 'leader.gone', leader, term: current }, `is told that ${leader} is gone`);
      }
    }
  },
  silent({ cluster }, { plain: [node = '', link = ''] }) {
    cluster.send(asId(node), { type: 'link.down', link: link as 'client' }, `finds its ${link} link silent`);
  },
};
