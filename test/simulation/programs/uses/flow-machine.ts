/**
 * The machine of the simulated workflows. Its context logs every event, timer and result that it gets, with the program
 * that has applied it. Times are the true ones.
 */
import { type AnyEventObject, assign, fromPromise, setup } from 'xstate';
import { NEVER_MS } from '../program.js';

/** `work` begins an invocation, `back` leaves it, `remind` sets a timer, and `poison` throws. */
export interface Sent {
  readonly type: 'note' | 'work' | 'back' | 'remind' | 'poison' | 'finish';
  /** Unique in a run. */
  readonly number: number;
  readonly sent_ms: number;
  readonly hasId: boolean;
}

/** An invocation, by the instance's life, which is unique in a run, and by how many it has begun. */
export interface Visit {
  readonly life: number;
  readonly visit: number;
}

/** What the promise resolves or rejects with. The machine does not handle a rejection that is fatal. */
export interface Result extends Visit {
  readonly sent_ms: number;
  readonly isFatal: boolean;
}

export const DELAYS = { idle: 500, timeout: 900, ring: 300, end: 4_000 };

/** The `after` timers of every other life never fire. They would hide a letter or an invocation that is forgotten. */
export const isDormant = (life: number): boolean => life % 2 === 1;

export const delayOf = (kind: keyof typeof DELAYS, life: number): number =>
  isDormant(life) && kind !== 'ring' ? NEVER_MS : DELAYS[kind];

/** `number` is that of the event, of the `remind` that has set a `ring`, or the visit of a result. */
export type Entry = readonly [kind: Sent['type'] | keyof typeof DELAYS | 'result', number: number, program: string];

export interface Context extends Visit {
  readonly sent_ms: number;
  readonly log: readonly Entry[];
}

/** What the machine asks of its program. */
export interface Host {
  readonly name: string;
  invoke(visit: Visit, key: string): Promise<Result>;
  /** The plain action of each entry in the log. */
  act(life: number, place: number, entry: Entry): void;
  taste(poison: number): void;
}

export function flowMachine(host: Host) {
  const base = setup({
    types: {
      input: {} as Pick<Context, 'life' | 'sent_ms'>,
      context: {} as Context,
      events: {} as AnyEventObject,
    },
    actors: { work: fromPromise<Result, Visit>(({ input, self }) => host.invoke(input, self.id)) },
    delays: {
      idle: ({ context }) => delayOf('idle', context.life),
      timeout: ({ context }) => delayOf('timeout', context.life),
      end: ({ context }) => delayOf('end', context.life),
      ring: DELAYS.ring,
    },
  });
  const log = (kind: Entry[0]) =>
    base.enqueueActions(({ context: { life, log }, event, enqueue }) => {
      const { number = 0, output, error } = event as { number?: number; output?: Result; error?: Partial<Result> };
      const entry: Entry = [kind, (output ?? error)?.visit ?? number, host.name];
      if (kind === 'poison') host.taste(number);
      if (kind === 'remind') enqueue.raise({ type: 'ring', number }, { delay: 'ring' });
      enqueue.assign({ log: [...log, entry] });
      enqueue(() => host.act(life, log.length, entry));
    });
  return base.createMachine({
    context: ({ input }) => ({ ...input, visit: 0, log: [] }),
    initial: 'idle',
    after: { end: { target: '.done', actions: log('end') } },
    on: {
      note: { actions: log('note') },
      poison: { actions: log('poison') },
      remind: { actions: log('remind') },
      ring: { actions: log('ring') },
      work: { target: '.working', actions: log('work') },
      finish: { target: '.done', actions: log('finish') },
      back: { target: '.idle', actions: log('back') },
    },
    states: {
      idle: { after: { idle: { target: 'idle', reenter: true, actions: log('idle') } } },
      working: {
        entry: assign({ visit: ({ context }) => context.visit + 1 }),
        after: { timeout: { target: 'idle', actions: log('timeout') } },
        invoke: {
          src: 'work',
          input: ({ context: { life, visit } }) => ({ life, visit }),
          onDone: { target: 'idle', actions: log('result') },
          onError: {
            guard: ({ event }) => !(event['error'] as Result).isFatal,
            target: 'idle',
            actions: log('result'),
          },
        },
      },
      done: { type: 'final' },
    },
  });
}
