/** Runs Raft charts, and passes their effects to a listener. */
import { createActor, StateMachine, type Actor, type SnapshotFrom } from 'xstate';
import type { Effect } from '../../common/raft-types.js';
import { guardName, raftCauses } from '../../machines/chart-labels.js';
import type { RaftInput } from '../../machines/raft/context.js';
import { raftChart } from '../../machines/raft/raft.machine.js';

export type RaftMachine = typeof raftChart;
export type RaftSnapshot = SnapshotFrom<RaftMachine>;

const listeners = new WeakMap<object, (effect: Effect) => void>();
/** The action through which a chart emits its effects. */
const ready = ({ self }: { self: object }, { effects }: { readonly effects: readonly Effect[] }): void => {
  for (const effect of effects) listeners.get(self)?.(effect);
};
/** Each chart's copy with our `ready` action. It is cached, because `machine.provide` is slow. */
const provided = new WeakMap<RaftMachine, RaftMachine>();

/** Builds a chart from a changed config. It has our `ready` action already, so it is cached as its own copy. */
export function machineOf(config: object, moreActions: Record<string, () => void> = {}): RaftMachine {
  const { implementations } = raftChart;
  const actions = { ...implementations.actions, ...moreActions, ready };
  // A broken chart may loop for ever.
  const bounded = { ...config, options: { maxIterations: 200 } };
  const machine = new StateMachine(bounded, { ...implementations, actions } as never) as unknown as RaftMachine;
  provided.set(machine, machine);
  return machine;
}

const resumable = new WeakMap<RaftMachine, RaftMachine>();

/** The same chart, which takes a live snapshot as it is. XState would revive it, and visit each byte of its log. */
function resuming(machine: RaftMachine): RaftMachine {
  const restoreSnapshot = { value: (snapshot: RaftSnapshot) => snapshot };
  return resumable.getOrInsertComputed(machine, () => Object.create(machine, { restoreSnapshot }) as RaftMachine);
}

/** Not started yet; `failed` receives the error that stops it. With a `snapshot`, it continues from there. */
export function playRaft(
  machine: RaftMachine,
  input: RaftInput,
  onEffect: (effect: Effect) => void,
  failed: (error: Error) => void,
  snapshot?: RaftSnapshot,
): Actor<RaftMachine> {
  const played = provided.getOrInsertComputed(machine, () => machine.provide({ actions: { ready } }));
  const actor =
    snapshot === undefined ? createActor(played, { input }) : createActor(resuming(played), { input, snapshot });
  listeners.set(actor, onEffect);
  actor.subscribe({ error: (reason) => failed(reason instanceof Error ? reason : new Error(String(reason))) });
  return actor;
}

/** A transition from one role to another. */
export interface RoleChange {
  readonly from: string;
  readonly to: string;
  /** As in the diagrams of the manual. */
  readonly label: string;
}

/** Reports each change of role. It uses XState's inspection, which slows the chart down. */
export function onRoleChange(actor: Actor<RaftMachine>, listener: (change: RoleChange) => void): void {
  actor.system.inspect((inspected) => {
    if (inspected.type !== '@xstate.microstep') return;
    for (const { source, target, guard } of inspected._transitions) {
      const from = source.path[0];
      const to = target?.[0]?.path[0];
      if (from === undefined || to === undefined || from === to) continue;
      const cause = guardName(guard) || inspected.event.type;
      const label = Object.entries(raftCauses).find(([, names]) => names.includes(cause))?.[0] ?? cause;
      listener({ from, to, label });
    }
  });
}
