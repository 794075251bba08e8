/** Reads, plays and prints a scenario: blocks of comments and commands, each with `----` and its expected output. */
import { raftChart } from '../../machines/raft/raft.machine.js';
import { Cluster } from './cluster.js';
import { runCommand, type Scene } from './commands.js';
import type { RaftMachine } from './raft-actor.js';

export interface Block {
  readonly comment: readonly string[];
  readonly commands: readonly string[];
  readonly expected: string;
}

interface PlayedBlock extends Block {
  readonly output: string;
}

export interface Played {
  readonly blocks: readonly PlayedBlock[];
  /** Every state that some node was in. */
  readonly visited: ReadonlySet<string>;
}

/** A block begins after an empty line, with a comment or a command. Output begins with a digit or a space. */
export function parse(text: string): readonly Block[] {
  return text
    .split(/\n\n+(?=[#a-z])/)
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map(parseBlock);
}

function parseBlock(text: string): Block {
  const [script = '', output = ''] = text.split(/\n?^----\n?/m);
  const lines = script.split('\n').filter((line) => line !== '');
  return {
    comment: lines.filter((line) => line.startsWith('#')),
    commands: lines.filter((line) => !line.startsWith('#')),
    expected: output.trimEnd(),
  };
}

/** The text of a scenario that expects the output which these blocks had. */
export const print = (blocks: readonly PlayedBlock[]): string => `${blocks.map(printBlock).join('\n\n')}\n`;

function printBlock({ comment, commands, output }: PlayedBlock): string {
  const lines = [...comment, ...commands];
  if (commands.length > 0) lines.push('----');
  if (output !== '') lines.push(output);
  return lines.join('\n');
}

/** Plays on `machine`. `onOutput` receives each block's output, and may stop the run by throwing. */
export function play(
  blocks: readonly Block[],
  machine: RaftMachine = raftChart,
  onOutput: (block: Block, output: string) => void = () => undefined,
): Played {
  const scene: Scene = { machine, cluster: new Cluster(machine) };
  const played: PlayedBlock[] = [];
  for (const block of blocks) {
    for (const command of block.commands) runCommand(scene, command);
    const output = scene.cluster.takeLines().join('\n');
    onOutput(block, output);
    played.push({ ...block, output });
  }
  return { blocks: played, visited: scene.cluster.visited };
}
