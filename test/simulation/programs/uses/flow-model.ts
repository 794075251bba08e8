/**
 * What one instance of flow-machine.ts may do next, by the letters that the cluster has accepted for it. A worker knows
 * the time only roughly, so every moment is a span, and only those that are apart have an order.
 */
import { must } from '../../checks/failure.js';
import { type Context, delayOf, DELAYS, type Entry, type Result, type Sent, type Visit } from './flow-machine.js';

interface Span {
  readonly earliest_ms: number;
  readonly latest_ms: number;
}

interface Letter extends Span {
  /** As it is stored. */
  readonly text: string;
  readonly kind: Entry[0];
  readonly number: number;
  /** Of a result. */
  readonly life?: number;
  readonly mayThrow: boolean;
  readonly hasId: boolean;
}

interface Timer extends Span {
  readonly kind: keyof typeof DELAYS;
  readonly number: number;
}

/** Plain data, so that a backup can copy it. */
export interface Model {
  readonly life: number;
  visit: number;
  isWorking: boolean;
  /** Of its last event or timer. */
  time: Span;
  timers: Timer[];
  /** Accepted and not yet applied, the oldest first. */
  letters: Letter[];
  /** The numbers of the events with an id that it has accepted. */
  readonly accepted: number[];
  /** The length of its log. */
  applied: number;
}

const IN_ORDER = 'timers and events are applied in the order of their times';

export function modelOf({ life, sent_ms }: Context, startedAt_ms: number): Model {
  const time = { earliest_ms: sent_ms, latest_ms: startedAt_ms };
  const model: Model = { life, visit: 0, isWorking: false, time, timers: [], letters: [], accepted: [], applied: 0 };
  setTimer(model, 'end');
  setTimer(model, 'idle');
  return model;
}

/** A letter's time lies between the call that has sent it, and the later of its stamp and its arrival. */
export function letterOf(text: string, now_ms: number): Letter {
  type Stored = { atMs: number; event?: Sent; work?: { input: Visit }; output?: Result; error?: Partial<Result> };
  const { atMs, event, work, output, error, problem } = JSON.parse(text) as Stored & { problem?: string };
  const earliest_ms = (event ?? output ?? error)?.sent_ms ?? 0;
  must(atMs >= earliest_ms, 'a letter is not stamped before it was sent', { text });
  const common = { text, earliest_ms, latest_ms: Math.max(atMs, now_ms), hasId: event?.hasId === true };
  if (event !== undefined)
    return { ...common, kind: event.type, number: event.number, mayThrow: event.type === 'poison' };
  const { life, visit } = work?.input as Visit;
  return { ...common, kind: 'result', number: visit, life, mayThrow: error?.isFatal === true || problem !== undefined };
}

export const isStale = (model: Model, { kind, life, number }: Letter): boolean =>
  kind === 'result' && !(model.isWorking && life === model.life && number === model.visit);

export const nextLetter = (model: Model): Letter | undefined => model.letters.find((each) => !isStale(model, each));

/** It waits for no letter, no result and no `ring`. */
export const isAtRest = (model: Model): boolean =>
  nextLetter(model) === undefined && !model.isWorking && model.timers.every(({ kind }) => kind !== 'ring');

/** Judges the next entry of the instance's log, which is committed at `now_ms`. */
export function apply(model: Model, entry: Entry, now_ms: number): void {
  const [kind, number] = entry;
  const facts = { entry, now_ms, model };
  const letter = nextLetter(model);
  const step = kind in DELAYS ? model.timers.find((each) => each.kind === kind && each.number === number) : letter;
  const isNext = step?.kind === kind && step.number === number;
  if (kind in DELAYS) must(isNext, 'a timer fires once, and only in its state', facts);
  else if (kind === 'result') must(isNext, 'a result arrives once, and never after its state was left', facts);
  else must(isNext, 'each accepted event is applied once, in order', facts);
  must(now_ms >= step.earliest_ms, 'a timer is never early', facts);
  const rivals = [...model.timers, ...(letter ? [letter] : [])];
  const older = rivals.find(({ latest_ms }) => latest_ms < step.earliest_ms);
  must(older === undefined, IN_ORDER, { older, ...facts });

  if (step === letter) model.letters = model.letters.slice(model.letters.indexOf(letter) + 1);
  model.timers = model.timers.filter((each) => each !== step);
  model.time = {
    earliest_ms: Math.max(model.time.earliest_ms, step.earliest_ms),
    latest_ms: Math.max(model.time.latest_ms, step.latest_ms),
  };
  model.applied++;
  if (kind === 'remind') setTimer(model, 'ring', number);
  if (['work', 'back', 'result', 'idle', 'timeout'].includes(kind)) enter(model, kind === 'work');
}

function enter(model: Model, isWorking: boolean): void {
  model.isWorking = isWorking;
  if (isWorking) model.visit++;
  model.timers = model.timers.filter(({ kind }) => kind !== 'idle' && kind !== 'timeout');
  setTimer(model, isWorking ? 'timeout' : 'idle');
}

function setTimer(model: Model, kind: Timer['kind'], number = 0): void {
  const { earliest_ms, latest_ms } = model.time;
  const delay_ms = delayOf(kind, model.life);
  model.timers.push({ kind, number, earliest_ms: earliest_ms + delay_ms, latest_ms: latest_ms + delay_ms });
}
