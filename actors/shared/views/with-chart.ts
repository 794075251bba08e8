/**
 * Logic for an actor whose modes are a statechart, but whose frequent messages must stay cheap. The actor handles each
 * message in plain code, and passes to its chart only those that can change the mode. The chart runs in the actor's own
 * scope, so the inspection feed reports its definition, state and microsteps under the actor's id.
 */
import type { AnyStateMachine, EventFromLogic, EventObject, SnapshotFrom } from 'xstate';
import type { System } from '../messages/dispatch.js';
import { type LogicWithView, withView } from './with-view.js';

/** What XState gives an actor's logic: the actor itself, its system, and the means to run actions. */
type Scope = Parameters<AnyStateMachine['transition']>[2];

export class RunningChart<Chart extends AnyStateMachine> {
  #snapshot: SnapshotFrom<Chart>;

  constructor(
    private readonly chart: Chart,
    private readonly scope: Scope,
  ) {
    this.#snapshot = chart.getInitialSnapshot(scope) as SnapshotFrom<Chart>;
  }

  get snapshot(): SnapshotFrom<Chart> {
    return this.#snapshot;
  }

  /** Call it only while the actor handles a message. The actions run at once, and still see the old snapshot. */
  send(event: EventFromLogic<Chart>): void {
    this.#snapshot = this.chart.transition(this.#snapshot, event, this.scope) as SnapshotFrom<Chart>;
  }
}

/** Starts the actor's chart, once its actions are provided. */
export type StartChart<Chart extends AnyStateMachine> = (provided: Chart) => RunningChart<Chart>;

interface ChartedActor<Chart extends AnyStateMachine, Message, View> {
  readonly chart: RunningChart<Chart>;
  readonly view: View;
  handle(message: Message): void;
  /** Runs when the actor stops or fails. */
  close?(): void;
}

/** `open` sends no message, because the other actors may not exist yet. */
export function withChart<Chart extends AnyStateMachine, Input, Message extends EventObject, View>(
  chart: Chart,
  open: (input: Input, system: System, start: StartChart<Chart>) => ChartedActor<Chart, Message, View>,
): LogicWithView<Input, Message, View> {
  const logic = withView({
    open: (actor: ChartedActor<Chart, Message, View>) => actor,
    view: (actor) => actor.view,
    handle: (actor, message: Message) => actor.handle(message),
    close: (actor) => actor.close?.(),
  });
  const getInitialSnapshot = (scope: Parameters<typeof logic.getInitialSnapshot>[0], input: Input) => {
    // The scope's type names the actor's own snapshot, which these charts never read.
    const start: StartChart<Chart> = (provided) => new RunningChart(provided, scope as unknown as Scope);
    const actor = open(input, scope.system, start);
    const current = (): { readonly value: unknown; readonly context: unknown } => actor.chart.snapshot;
    return {
      ...logic.getInitialSnapshot(scope, actor),
      get value() {
        return current().value;
      },
      get context() {
        return current().context;
      },
    };
  };
  // The inspection feed takes an actor's definition from `config`.
  return { ...logic, config: chart.config, getInitialSnapshot };
}
