/**
 * Logic for an actor whose modes are a statechart, but whose frequent messages must stay cheap. It wraps the chart's
 * own logic, which XState calls higher-level actor logic. Plain code handles each message, and only those that can
 * change the mode go on to the chart. The actor's snapshot is the chart's, so the inspector shows it like any other.
 */
import type { ActorLogic, AnyActorRef, AnyStateMachine, EventFromLogic, EventObject, SnapshotFrom } from 'xstate';
import type { System } from '../messages/dispatch.js';

export interface ChartedActor<Chart extends AnyStateMachine, Message, View = undefined> {
  /** The chart, with its actions provided. */
  readonly chart: Chart;
  readonly view?: View;
  handle(message: Message): void;
  /** What the chart gets after the message has been handled, if anything. */
  eventFor(message: Message): EventFromLogic<Chart> | null;
  /** Runs when the actor stops or fails. */
  close?(): void;
}

export type LogicWithChart<Chart extends AnyStateMachine, Input, Message extends EventObject, View> = ActorLogic<
  SnapshotFrom<Chart> & { readonly view: View },
  Message,
  Input
>;

/** `open` sends no message, because the other actors may not exist yet. Nor may it call `mode` at once. */
export function withChart<Chart extends AnyStateMachine, Input, Message extends EventObject, View>(
  chart: Chart,
  open: (input: Input, system: System, mode: () => SnapshotFrom<Chart>) => ChartedActor<Chart, Message, View>,
): LogicWithChart<Chart, Input, Message, View> {
  const actors = new WeakMap<AnyActorRef, ChartedActor<Chart, Message, View>>();
  const logic: ActorLogic<SnapshotFrom<AnyStateMachine>, Message, Input> = {
    // The inspection feed takes an actor's definition from here.
    config: chart.config,
    getInitialSnapshot: (scope, input) => {
      const actor = open(input, scope.system, () => scope.self.getSnapshot() as SnapshotFrom<Chart>);
      actors.set(scope.self, actor);
      return { ...actor.chart.getInitialSnapshot(scope), view: actor.view };
    },
    transition: (snapshot, message, scope) => {
      const actor = actors.get(scope.self) as ChartedActor<Chart, Message, View>;
      try {
        const event = handle(actor, message);
        return event === null ? snapshot : { ...actor.chart.transition(snapshot, event, scope), view: actor.view };
      } catch (error) {
        // XState sends no `xstate.stop` to an actor that fails.
        actor.close?.();
        throw error;
      }
    },
    getPersistedSnapshot: (snapshot) => chart.getPersistedSnapshot(snapshot),
  };
  return logic as unknown as LogicWithChart<Chart, Input, Message, View>;
}

function handle<Message extends EventObject>(
  actor: Omit<ChartedActor<AnyStateMachine, Message>, 'view'>,
  message: Message,
): EventObject | null {
  if (message.type === 'xstate.stop') {
    actor.close?.();
    return message;
  }
  actor.handle(message);
  return actor.eventFor(message) as EventObject | null;
}
