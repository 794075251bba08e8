/**
 * The machine of 12-xstate.ts. Of all processes that run it, one is `leading` and writes a report at an interval, and
 * the others are in `standby`. The settings can be changed while they run.
 */
import { assign, fromCallback, fromPromise, setup } from 'xstate';
import { type Client, type Exclusive, exclusively, op, openConfig } from '../client/index.js';

interface Settings {
  readonly greeting: string;
  readonly everyMs: number;
}

interface Input {
  readonly client: Client;
  readonly name: string;
}

interface Context extends Input {
  readonly settings: Settings;
  /** Set while it leads. */
  readonly lock: Exclusive | null;
  readonly failure: unknown;
}

type ReporterEvent =
  | { readonly type: 'configured'; readonly settings: Settings }
  | { readonly type: 'elected'; readonly lock: Exclusive }
  | { readonly type: 'deposed' }
  | { readonly type: 'failed'; readonly error: unknown };

const DEFAULTS: Settings = { greeting: 'Hello', everyMs: 1_000 };

/** A Zod or Valibot schema can take the place of this function. */
function validate(value: unknown): Settings {
  const { greeting, everyMs } = value as Record<string, unknown>;
  if (typeof greeting === 'string' && typeof everyMs === 'number' && everyMs >= 100) return { greeting, everyMs };
  throw new Error('greeting must be a string, and everyMs at least 100');
}

/** Sends `configured` at the start, and after each valid change. */
const followSettings = fromCallback<ReporterEvent, Client>(({ input: client, sendBack }) => {
  const stop = new AbortController();
  const onChange = (settings: Settings): void => sendBack({ type: 'configured', settings });
  const onRejected = (error: Error): void => console.error(error.message);
  openConfig(client, 'examples/reporter/settings', validate, {
    initial: DEFAULTS,
    onChange,
    onRejected,
    signal: stop.signal,
  }).then(
    (config) => onChange(config.current),
    (error: unknown) => sendBack({ type: 'failed', error }),
  );
  return () => stop.abort();
});

/** Sends `elected` with the lock, and `deposed` before another process can have it. It then queues again. */
const campaign = fromCallback<ReporterEvent, Client>(({ input: client, sendBack }) => {
  const stop = new AbortController();
  const lead = async (lock: Exclusive): Promise<void> => {
    const over = new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
    sendBack({ type: 'elected', lock });
    await over;
    sendBack({ type: 'deposed' });
  };
  exclusively(client, 'examples/reporter/lock', lead, { repeat: true, ttlMs: 3_000, signal: stop.signal }).catch(
    (error: unknown) => sendBack({ type: 'failed', error }),
  );
  return () => stop.abort();
});

/** After a pause of the process, the machine may still be `leading` without the lock. So the write is guarded. */
const report = fromPromise<void, Context>(async ({ input: { client, name, settings, lock }, signal }) => {
  if (lock === null) return;
  const write = op.put('examples/reporter/report', `${settings.greeting} from ${name}`);
  await client.kv.txn().if(lock.isOwner()).then(write).commit({ signal });
});

export const reporterMachine = setup({
  types: { input: {} as Input, context: {} as Context, events: {} as ReporterEvent },
  actors: { followSettings, campaign, report },
  actions: { keepSettings: assign((_, settings: Settings) => ({ settings })) },
  delays: { interval: ({ context }) => context.settings.everyMs },
}).createMachine({
  id: 'reporter',
  context: ({ input }) => ({ ...input, settings: DEFAULTS, lock: null, failure: null }),
  invoke: { src: 'followSettings', input: ({ context }) => context.client },
  on: {
    configured: { actions: { type: 'keepSettings', params: ({ event }) => event.settings } },
    failed: { target: '.failed', actions: assign({ failure: ({ event }) => event.error }) },
  },
  initial: 'starting',
  states: {
    starting: {
      on: {
        configured: { target: 'running', actions: { type: 'keepSettings', params: ({ event }) => event.settings } },
      },
    },
    running: {
      invoke: { src: 'campaign', input: ({ context }) => context.client },
      initial: 'standby',
      states: {
        standby: {
          on: { elected: { target: 'leading', actions: assign({ lock: ({ event }) => event.lock }) } },
        },
        leading: {
          exit: assign({ lock: null }),
          on: {
            deposed: 'standby',
            // New settings take effect at once, and not after the old interval.
            configured: {
              target: '.reporting',
              actions: { type: 'keepSettings', params: ({ event }) => event.settings },
            },
          },
          initial: 'reporting',
          states: {
            reporting: {
              invoke: {
                src: 'report',
                input: ({ context }) => context,
                onDone: 'waiting',
                onError: {
                  target: 'waiting',
                  actions: ({ event }) => console.error('no report:', String(event.error)),
                },
              },
            },
            waiting: { after: { interval: 'reporting' } },
          },
        },
      },
    },
    failed: { type: 'final' },
  },
});
