/** A machine that logs all that it takes, and a naive model of that log: its events and timers, merged by time. */
import { assign, cancel, raise, setup } from 'xstate';

export interface Sent {
  readonly type: 'note' | 'flip' | 'remind' | 'forget' | 'poison' | 'finish';
  readonly number: number;
  /** Of a `remind`. */
  readonly delay_ms: number;
}

interface Timed {
  readonly entry: string;
  readonly at_ms: number;
}

export type Stamped = Sent & { readonly at_ms: number };

interface Hooks {
  /** Throws for a `poison` that the machine has not learned to take. */
  readonly taste: (number: number) => void;
  readonly act: (entry: string) => void;
}

/** `day` ends by `dusk`. `night` ends by `dawn`, and its `owl` leaves it active. */
export type Delays = Readonly<Record<'dusk' | 'owl' | 'dawn', number>>;

const entryOf = ({ type, number }: { type: string; number?: number }): string =>
  number === undefined ? (type.split('.')[2] ?? type) : `${type} ${number}`;

export function timelineMachine(delays: Delays, { taste, act }: Hooks) {
  const logged = ['log', 'act'] as const;
  return setup({
    types: { context: {} as { log: string[] }, events: {} as Sent | { type: 'ring'; number: number } },
    delays,
    actions: {
      log: assign({ log: ({ context, event }) => [...context.log, entryOf(event)] }),
      act: ({ event }) => act(entryOf(event)),
      taste: assign(({ event }) => (taste(event.number), {})),
      remind: raise(({ event }) => ({ type: 'ring' as const, number: event.number }), {
        id: 'reminder',
        delay: ({ event }) => (event as Sent).delay_ms,
      }),
      forget: cancel('reminder'),
    },
  }).createMachine({
    context: { log: [] },
    initial: 'day',
    on: {
      note: { actions: logged },
      ring: { actions: logged },
      remind: { actions: [...logged, 'remind'] },
      forget: { actions: [...logged, 'forget'] },
      poison: { actions: [...logged, 'taste'] },
      finish: { actions: logged, target: '.over' },
    },
    states: {
      day: {
        on: { flip: { actions: logged, target: 'night' } },
        after: { dusk: { actions: logged, target: 'night' } },
      },
      night: {
        on: { flip: { actions: logged, target: 'day' } },
        after: { owl: { actions: logged }, dawn: { actions: logged, target: 'day' } },
      },
      over: { type: 'final' },
    },
  });
}

/** The log when the timers up to `now_ms` have fired. Timers go before an event of the same time. */
export function logAt(delays: Delays, now_ms: number, started_ms: number, events: readonly Stamped[]): Timed[] {
  const log: Timed[] = [];
  const letters = [...events];
  let timers: Timed[] = [{ entry: 'dusk', at_ms: started_ms + delays.dusk }];
  const isRing = ({ entry }: Timed): boolean => entry.startsWith('ring');
  const flip = (at_ms: number): void => {
    const next = timers.some(({ entry }) => entry === 'dusk') ? (['owl', 'dawn'] as const) : (['dusk'] as const);
    timers = [...timers.filter(isRing), ...next.map((entry) => ({ entry, at_ms: at_ms + delays[entry] }))];
  };
  for (;;) {
    const timer = timers.reduce((first, each) => (each.at_ms < first.at_ms ? each : first));
    const [event] = letters;
    if (event === undefined || timer.at_ms <= event.at_ms) {
      if (timer.at_ms > now_ms) return log;
      log.push(timer);
      if (timer.entry === 'dusk' || timer.entry === 'dawn') flip(timer.at_ms);
      else timers = timers.filter((each) => each !== timer);
      continue;
    }
    letters.shift();
    log.push({ entry: entryOf(event), at_ms: event.at_ms });
    if (event.type === 'finish') return log;
    if (event.type === 'flip') flip(event.at_ms);
    if (event.type === 'remind') timers.push({ entry: `ring ${event.number}`, at_ms: event.at_ms + event.delay_ms });
    if (event.type === 'forget') timers = timers.filter((each) => !isRing(each));
  }
}
