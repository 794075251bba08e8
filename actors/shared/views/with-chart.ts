/**
 * Logic for an actor whose modes are a statechart, but whose frequent messages must stay cheap. The actor handles each
 * message in plain code, and passes to its chart only those that can change the mode. The chart runs in the actor's own
 * scope, so the inspection feed reports its definition, state and microsteps under the actor's id.
 */
import type { AnyActorScope, AnyStateMachine, EventFromLogic, EventObject, SnapshotFrom } from 'xstate';
import type { System } from '../messages/dispatch.js';
import { type LogicWithView, withView } from './with-view.js';

export class RunningChart<Chart extends AnyStateMachine> {
  #snapshot: SnapshotFrom<Chart>;

  constructor(
    private readonly chart: Chart,
    private readonly scope: AnyActorScope,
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
  const getInitialSnapshot = (scope: AnyActorScope, input: Input) => {
    const actor = open(input, scope.system as System, (provided) => new RunningChart(provided, scope));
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
  return { ...logic, config: chart.config, getInitialSnapshot } as unknown as LogicWithView<Input, Message, View>;
}
