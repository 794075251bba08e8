/** Logic for an actor that keeps its state private, and has a read-only view of that state in its snapshot. */
import { type ActorLogic, type AnyActorRef, type CallbackSnapshot, type EventObject, fromCallback } from 'xstate';
import type { Address } from '../messages/addresses.js';
import type { System } from '../messages/dispatch.js';

interface Parts<Input, State, Message, View> {
  /** Sends no message, because the other actors may not exist yet. */
  readonly open: (input: Input, system: System, self: AnyActorRef) => State;
  readonly view: (state: State) => View;
  /** Runs when the actor starts, before its first message. */
  readonly start?: (state: State) => void;
  readonly handle: (state: State, message: Message) => void;
  /** Runs when the actor stops or fails. */
  readonly close?: (state: State) => void;
}

export type LogicWithView<Input, Message extends EventObject, View> = ActorLogic<
  CallbackSnapshot<unknown> & { readonly view: View },
  Message,
  Input
>;

export function withView<Input, State, Message extends EventObject, View>(
  parts: Parts<Input, State, Message, View>,
): LogicWithView<Input, Message, View> {
  const logic = fromCallback<Message, State>(({ input: state, receive }) => {
    parts.start?.(state);
    receive((message) => {
      try {
        parts.handle(state, message);
      } catch (error) {
        // XState runs no cleanup for an actor that fails.
        parts.close?.(state);
        throw error;
      }
    });
    return () => parts.close?.(state);
  });
  const getInitialSnapshot = (scope: Parameters<typeof logic.getInitialSnapshot>[0], input: Input) => {
    const state = parts.open(input, scope.system, scope.self);
    return { ...logic.getInitialSnapshot(scope, state), view: parts.view(state) };
  };
  return { ...logic, getInitialSnapshot } as unknown as LogicWithView<Input, Message, View>;
}

/** Undefined while that actor is not running. */
export function viewOf<View>(system: System, address: Address): View | undefined {
  const actor = system.get(address) as { getSnapshot?(): { readonly view?: View } } | undefined;
  return actor?.getSnapshot?.().view;
}
