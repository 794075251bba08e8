/** Plays a file of test/scenarios/ against a variant, and fails where the output differs from the expected one. */
import { readScenario } from '../../scenarios/files.js';
import { play } from '../../../playground/player/scenario.js';
import { SimulationFailure } from '../checks/failure.js';
import type { RaftTwist } from '../engine/raft-cluster.js';

export const playScenario =
  (name: string) =>
  (_seed: number, twist: RaftTwist): Promise<SimulationFailure | null> => {
    const blocks = readScenario(name);
    const other = play(blocks, twist.machine).blocks.find(({ output, expected }) => output !== expected);
    const { commands, output } = other ?? {};
    const failure = other === undefined ? null : new SimulationFailure(`scenario ${name}`, { commands, output });
    return Promise.resolve(failure);
  };
