/** Plays the scenario that prepares a configuration's first state. The properties hold there too. */
import { Cluster } from '../../playground/player/cluster.js';
import { runCommand, type Scene } from '../../playground/player/commands.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import { type Configuration, startOf } from './configuration.js';
import { type Member, memberOf } from './member.js';
import { checkState, checkStep, type History, noHistory, Violation } from './properties.js';
import { outcomeOf, Recorder } from './steps.js';

export function playStart(configuration: Configuration, machine: RaftMachine): { cluster: Cluster; history: History } {
  const recorder = new Recorder();
  const scene: Scene = { machine, cluster: new Cluster(machine), observer: recorder };
  let history = noHistory;
  let earlier: readonly Member[] = [];
  for (const command of startOf(configuration).flatMap(({ commands }) => commands)) {
    try {
      runCommand(scene, command);
    } catch (error) {
      throw new Violation('No Failure', `the command "${command}" fails with "${(error as Error).message}"`);
    }
    const members = [...scene.cluster.nodes.keys()].map((id) => memberOf(scene.cluster.save(id), 0));
    const events = recorder.events.splice(0);
    for (const [i, member] of members.entries()) {
      const own = events.filter(({ by }) => by === member.id);
      history = checkStep(history, outcomeOf(earlier[i] ?? member, member, own));
    }
    checkState(history, members);
    earlier = members;
  }
  return { cluster: scene.cluster, history };
}
