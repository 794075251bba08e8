/**
 * The next record of one instance. XState's pure `transition` runs no action, but returns what the machine asks for,
 * and a *draft* turns that into timers and invocations. After it has thrown, a draft is of no use.
 *
 * Delays count from the time of the instance's last event or timer. So after an outage it goes through the same states
 * as it would have without.
 */
import { type AnyEventObject, type AnyMachineSnapshot, type AnyStateNode, type ExecutableActionObject } from 'xstate';
import { initialTransition, matchesState, transition } from 'xstate';
import { badRequest, QuorateError } from '../../../common/api/errors.js';
import { logRejection } from '../../arguments/callbacks.js';
import { jsonCopy } from '../records.js';
import { type Chart, UNFIT_ACTIONS, unfitError } from './chart.js';
import { type Instance, type Letter, runs, type Timer, type Work } from './records.js';

/** An event that was applied, with the plain actions to run once it is committed. */
export type Step = Readonly<{ event: AnyEventObject; snapshot: AnyMachineSnapshot; actions: ExecutableActionObject[] }>;

/** The parameters of XState's own actions. Each has only some of them. */
type Asked = Record<'id' | 'sendId' | 'src', string> & { event: AnyEventObject; delay?: number; input: unknown };

/** The last moment that a `Date` can hold. */
const LAST_MS = 8.64e15;

const isAfter = ({ id }: Timer): boolean => id?.startsWith('xstate.after.') === true;

const activeIn = (snapshot: AnyMachineSnapshot): readonly AnyStateNode[] => snapshot._nodes;

export class Draft {
  readonly steps: Step[] = [];
  /** The invocations that have begun, of which some may have ended since. */
  begun: Work[] = [];
  #instance: Instance;

  constructor(
    private readonly chart: Chart,
    instance: Instance,
  ) {
    this.#instance = structuredClone(instance);
  }

  static start(chart: Chart, id: string, input: unknown, now_ms: number): Draft {
    const blank = { value: {}, context: {}, history: {}, isDone: false, timers: [], invocations: [], counts: {} };
    const draft = new Draft(chart, { id, ...blank, startedAtMs: now_ms, timeMs: now_ms });
    draft.#take({ type: 'xstate.init', input }, ...initialTransition(chart.machine, input));
    return draft;
  }

  /** It wakes for its next timer, or to be removed. */
  get instance(): Instance {
    const { isDone, timeMs } = this.#instance;
    const { removeAfterMs } = this.chart;
    const wakeMs = isDone && removeAfterMs !== undefined ? timeMs + removeAfterMs : this.#nextTimer?.dueMs;
    return { ...this.#instance, wakeMs: wakeMs ?? undefined };
  }

  get #nextTimer(): Timer | undefined {
    const pending = this.#instance.timers.filter(({ dueMs }) => dueMs !== null);
    return pending.sort((a, b) => Number(a.dueMs) - Number(b.dueMs))[0];
  }

  /**
   * Fits the instance to this version of the machine, whose timers and invocations may differ. A changed `after` counts
   * from when the old one began, and an invocation goes on if an active state invokes the same actor.
   */
  fit(now_ms: number): void {
    const { machine, migrate = (same) => same } = this.chart;
    const migrated = migrate({ value: this.#instance.value, context: this.#instance.context });
    logRejection('the migrate of a workflow', migrated);
    const { value, context } = { ...migrated };
    if (value == null || context == null) throw badRequest('client: migrate must return a value and a context at once');
    const snapshot = this.#snapshotOf({ ...this.#instance, value, context });
    // XState would enter new inner states or regions without their entry actions.
    const isSame = matchesState(snapshot.value as typeof value, value);
    if (!isSame) throw badRequest(`client: migrate it to a whole state, such as ${JSON.stringify(snapshot.value)}`);
    const evaluate = (given: unknown): unknown =>
      typeof given === 'function' ? Reflect.apply(given, null, [{ context, event: {} }]) : given;
    const afters = activeIn(snapshot).flatMap(({ after }) => after);
    const old = this.#instance.timers.filter(
      (timer) => isAfter(timer) && !afters.some((each) => each.eventType === timer.id),
    );
    this.#instance.timers = this.#instance.timers.filter((timer) => !old.includes(timer));
    for (const { eventType, delay } of afters) {
      const id = eventType as string;
      if (this.#instance.timers.some((timer) => timer.id === id)) continue;
      const delay_ms = Number(evaluate(typeof delay === 'string' ? machine.implementations.delays[delay] : delay));
      const { fromMs = now_ms, dueMs } = old.shift() ?? {};
      this.#setTimer(id, { type: id }, fromMs, dueMs === null ? null : delay_ms);
    }
    const invokes = activeIn(snapshot).flatMap(({ invoke }) => invoke);
    const { invocations } = this.#instance;
    const spare = invocations.filter(({ id, src }) => !invokes.some((each) => each.id === id && each.src === src));
    this.#instance.invocations = invocations.filter((each) => !spare.includes(each));
    for (const { id, src, input } of invokes) {
      if (this.#instance.invocations.some((each) => each.id === id)) continue;
      const at = spare.findIndex((each) => each.src === src);
      if (at < 0) this.#begin(id, src as string, evaluate(input));
      else this.#instance.invocations.push(...spare.splice(at, 1).map((each) => ({ ...each, id })));
    }
    this.#store(snapshot);
  }

  /** Fires the next timer, and returns false if none is due by then. */
  fireBy(time_ms: number): boolean {
    const timer = this.#nextTimer;
    if (timer?.dueMs == null || timer.dueMs > time_ms) return false;
    const { dueMs } = timer;
    if (isAfter(timer)) timer.dueMs = null;
    else this.#instance.timers = this.#instance.timers.filter((each) => each !== timer);
    this.#apply(timer.event, dueMs);
    return true;
  }

  receive({ event, work, output, error, problem }: Letter, at_ms: number): void {
    if (work === undefined) return this.#apply(requireEvent(event), at_ms);
    // [safety] A result counts only once, and only while the state that has asked for it is active.
    const invocation = this.#instance.invocations.find(({ task }) => task === work.task);
    if (invocation === undefined) return;
    if (problem !== undefined) throw new QuorateError('Unknown', problem);
    invocation.task = null;
    const kind = error === undefined ? 'done' : 'error';
    this.#apply({ type: `xstate.${kind}.actor.${invocation.id}`, actorId: invocation.id, output, error }, at_ms);
  }

  #apply(event: AnyEventObject, at_ms: number): void {
    this.#instance.timeMs = Math.max(this.#instance.timeMs, at_ms);
    this.#take(event, ...transition(this.chart.machine, this.#snapshotOf(this.#instance), event));
  }

  /** Takes over the result of a transition. */
  #take(event: AnyEventObject, snapshot: AnyMachineSnapshot, asked: readonly ExecutableActionObject[]): void {
    if (snapshot.status === 'error') throw snapshot.error;
    const instance = this.#instance;
    const actions: ExecutableActionObject[] = [];
    const earlier = this.begun.length;
    for (const action of asked) {
      const { type } = action;
      const { id, sendId, event: raised, delay, src, input } = (action.params ?? {}) as Asked;
      if (type === 'xstate.raise' && delay !== undefined) this.#setTimer(id, raised, instance.timeMs, delay);
      else if (type === 'xstate.cancel') instance.timers = instance.timers.filter((timer) => timer.id !== sendId);
      else if (type === 'xstate.spawnChild' && this.#isInvoked(id)) this.#begin(id, src, input);
      else if (type in UNFIT_ACTIONS && type !== 'xstate.stopChild')
        throw unfitError('the machine', UNFIT_ACTIONS[type] ?? type);
      else if (type === 'xstate.log' || !type.startsWith('xstate.')) actions.push(action);
    }
    if (!Object.keys(snapshot.children as object).every((id) => this.#isInvoked(id)))
      throw unfitError('the machine', 'spawn');
    this.#store(snapshot);
    // As in XState, a state that one transition enters and leaves invokes nothing.
    this.begun = this.begun.filter(({ task }, at) => at < earlier || runs(this.#instance, task));
    this.steps.push({ event, snapshot, actions });
  }

  #isInvoked(id: string): boolean {
    return this.chart.states.values().some(({ invoke }) => invoke.some((each) => each.id === id));
  }

  #setTimer(id: string | undefined, event: AnyEventObject, fromMs: number, delay_ms: number | null): void {
    const dueMs = delay_ms === null ? null : Math.min(fromMs + Math.max(0, Math.ceil(delay_ms) || 0), LAST_MS);
    this.#instance.timers.push({ id, event, fromMs, dueMs });
  }

  /** The task has the same name whenever the instance comes to this point, as after a restore. */
  #begin(id: string, src: string, input: unknown): void {
    const instance = this.#instance;
    instance.counts[id] = (instance.counts[id] ?? 0) + 1;
    const task = `${instance.id}/${instance.startedAtMs}/${id}/${instance.counts[id]}`;
    this.begun.push(jsonCopy({ instance: instance.id, task, src, input }, `the input of ${src}`));
    instance.invocations = [...instance.invocations.filter((each) => each.id !== id), { id, src, task }];
  }

  /** Throws if the machine lacks one of the states. History that it cannot use is forgotten. */
  #snapshotOf({ value, context, history }: Instance): AnyMachineSnapshot {
    const { machine, states } = this.chart;
    const known = Object.entries(history).filter(([, ids]) => ids.every((id) => states.has(id)));
    const historyValue = Object.fromEntries(known.map(([id, ids]) => [id, ids.map((each) => states.get(each))]));
    return machine.resolveState({ value, context, historyValue } as never);
  }

  /** Keeps the snapshot as JSON will give it back, and only the timers and invocations that go on. */
  #store(snapshot: AnyMachineSnapshot): void {
    const { value, context, output } = snapshot as Pick<Instance, 'value' | 'context' | 'output'>;
    const isDone = snapshot.status === 'done';
    const remembered = Object.entries((snapshot.historyValue ?? {}) as Record<string, AnyStateNode[]>);
    const history = Object.fromEntries(remembered.map(([id, nodes]) => [id, nodes.map((node) => node.id)]));
    const invoked = isDone ? [] : activeIn(snapshot).flatMap(({ invoke }) => invoke.map(({ id }) => id));
    const invocations = this.#instance.invocations.filter(({ id }) => invoked.includes(id));
    const timers = isDone ? [] : this.#instance.timers;
    const next = { ...this.#instance, value, context, history, isDone, output, timers, invocations };
    this.#instance = jsonCopy(next, 'the snapshot');
  }
}

export function requireEvent(event: unknown): AnyEventObject {
  const { type } = (event ?? {}) as { readonly type?: unknown };
  if (typeof type === 'string' && type !== '*' && !type.startsWith('xstate.')) return event as AnyEventObject;
  throw badRequest('client: an event must be an object with a type other than "*" and "xstate.…"');
}
