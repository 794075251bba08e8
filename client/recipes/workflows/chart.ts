/** Checks that a machine uses only what can be stored, and finds the promises that it invokes. */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import { badRequest, type QuorateError } from '../../../common/api/errors.js';
import { describe } from '../../arguments/kinds.js';
import type { WorkflowOptions } from './types.js';

/** What one call of `createWorkflow` has defined. */
export interface Chart extends WorkflowOptions {
  readonly name: string;
  readonly machine: AnyStateMachine;
  /** By their ids. */
  readonly states: ReadonlyMap<string, AnyStateNode>;
  /** By the `src` of an invocation. */
  readonly promises: ReadonlyMap<string, AnyActorLogic>;
}

/** A machine whose `always` transitions form a loop then throws, and does not block its worker. */
const MICROSTEPS_MAX = 10_000;

/** These need another actor or a listener, which would be gone after a crash. */
export const UNFIT_ACTIONS: Readonly<Record<string, string>> = {
  'xstate.spawnChild': 'spawnChild',
  'xstate.stopChild': 'stopChild',
  'xstate.sendTo': 'sendTo, sendParent or forwardTo',
  'xstate.emit': 'emit',
};

/** These find such calls inside a function. One that they miss is refused when it runs. */
const SPAWN_CALL = /(?<![\w.])spawn(?=\()/;
const UNFIT_CALL = /(?:self\.(?:send|getSnapshot)|(?<=enqueue\.)(?:spawnChild|stopChild|sendTo|sendParent|emit))(?=\()/;

export const unfitError = (where: string, feature: string): QuorateError =>
  badRequest(`client: ${where} uses ${feature}, which a workflow cannot store; invoke a promise, or raise an event`);

const nodesFrom = (node: AnyStateNode): AnyStateNode[] => [node, ...Object.values(node.states).flatMap(nodesFrom)];

export function chartOf(name: string, given: AnyStateMachine, options: WorkflowOptions): Chart {
  if (typeof given?.provide !== 'function' || given.options === undefined) {
    throw badRequest(`client: createWorkflow was given ${describe(given)}; it takes a machine of xstate 5.31 or later`);
  }
  const machine = given.provide({});
  machine.options.maxIterations = Math.min(machine.options.maxIterations ?? Infinity, MICROSTEPS_MAX);
  checkAction('the context', { assignment: { context: machine.config.context as unknown } });
  const { actions, actors, delays } = machine.implementations;
  const states = new Map(nodesFrom(machine.root).map((node) => [node.id, node]));
  const promises = new Map<string, AnyActorLogic>();
  for (const node of states.values()) {
    const where = `the state ${node.id}`;
    const transitions = [...[...node.transitions.values()].flat(), ...(node.always ?? []), node.initial];
    for (const action of [...node.entry, ...node.exit, ...transitions.flatMap((each) => each.actions)]) {
      const actionName = (action as BuiltIn).type ?? (action as string);
      checkAction(where, typeof action === 'function' ? action : actions[actionName]);
    }
    const unknown = node.after.find(({ delay }) => typeof delay === 'string' && !(delay in delays))?.delay as string;
    if (unknown) throw badRequest(`client: ${where} waits for ${unknown}, which is not among its delays`);
    for (const [at, { src, onSnapshot }] of node.invoke.entries()) {
      const configured: unknown = [node.config.invoke].flat()[at]?.src;
      const logic = (typeof configured === 'string' ? actors[configured] : configured) as AnyActorLogic | undefined;
      if (logic === undefined)
        throw badRequest(`client: ${where} invokes ${src as string}, which is not among its actors`);
      if ('root' in logic) throw unfitError(where, 'a child machine');
      if (!isPromiseLogic(logic)) throw unfitError(where, 'fromCallback, fromObservable or fromTransition');
      if (onSnapshot !== undefined) throw unfitError(where, 'onSnapshot');
      promises.set(src as string, logic);
    }
  }
  return { ...options, name, machine, states, promises };
}

/** XState's own actions are functions with these fields. */
type BuiltIn = Readonly<{ type?: string; assignment?: object; collect?: unknown }>;

function checkAction(where: string, action: unknown): void {
  const { type = '', assignment = {}, collect } = (action ?? {}) as BuiltIn;
  const find = (call: RegExp, ...parts: unknown[]) =>
    call.exec(parts.filter((part) => typeof part === 'function').join())?.[0];
  const assigners = [assignment, ...(Object.values(assignment) as unknown[])];
  const feature = UNFIT_ACTIONS[type] ?? find(SPAWN_CALL, ...assigners) ?? find(UNFIT_CALL, action, collect);
  if (feature !== undefined) throw unfitError(where, feature);
}

/** Nothing else tells the kinds of logic apart. */
function isPromiseLogic(logic: AnyActorLogic): boolean {
  try {
    const next: unknown = logic.transition({ status: 'active' }, { type: 'xstate.promise.resolve' }, {} as never);
    return (next as { readonly status?: string }).status === 'done';
  } catch {
    return false;
  }
}
