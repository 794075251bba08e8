/** What follows a commit, in the process that has made it: the machine's plain actions, and the inspector's events. */
import { createActor, type ExecutableActionObject } from 'xstate';
import { notify } from '../../arguments/callbacks.js';
import { actorOptions } from '../session.js';
import { type Chart, unfitError } from './chart.js';
import type { Draft } from './draft.js';

function refuseSelf(): never {
  throw unfitError('an action', 'self');
}

/** No actor runs, so what an action sends to it would be lost. */
const NO_SELF = { send: refuseSelf, getSnapshot: refuseSelf } as never;

export function announce(chart: Chart, { instance, steps }: Draft, report?: (error: unknown) => void): void {
  const sessionId = `${chart.name}/${instance.id}`;
  const { inspect } = actorOptions(sessionId, chart.inspect);
  for (const { event, snapshot, actions } of steps) {
    for (const action of actions) notify(`the action ${action.type} of ${chart.name}`, () => run(action), report);
    if (inspect === undefined) continue;
    // An inspector needs an actor. This one is never started, and has the same session in every process.
    const actor = createActor(chart.machine, { id: sessionId, snapshot: { ...snapshot, children: {} } as never });
    const common = { actorRef: Object.assign(actor, { sessionId }), rootId: sessionId };
    inspect({ type: '@xstate.actor', ...common });
    inspect({ type: '@xstate.event', sourceRef: undefined, event, ...common });
    inspect({ type: '@xstate.snapshot', event, snapshot, ...common });
  }
}

function run({ type, exec, info, params }: ExecutableActionObject): unknown {
  if (type !== 'xstate.log') return exec?.({ ...info, self: NO_SELF }, params);
  const { label, value } = params as { readonly label?: string; readonly value: unknown };
  return label === undefined ? console.log(value) : console.log('%s', label, value);
}
