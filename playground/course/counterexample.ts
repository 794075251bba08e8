/** A counterexample of the model checker holds only for the Raft code in which it was found. */
import { type Block, play } from '../player/scenario.js';

const outdated: Block = {
  comment: ['# The Raft code has changed since this counterexample was found, and it no longer plays as recorded.'],
  commands: ['status'],
  expected: '',
};

/** Ends the script where the present code does something else, so that it claims no violation that did not happen. */
export function checkedCounterexample(blocks: readonly Block[]): readonly Block[] {
  const played: Block[] = [];
  try {
    play(blocks, undefined, (block, output) => {
      if (output.trimEnd() !== block.expected) throw new Error('the output differs');
      played.push(block);
    });
    return blocks;
  } catch {
    // The first block makes the cluster.
    return [...blocks.slice(0, Math.max(1, played.length)), outdated];
  }
}
