/** A cluster in memory with an order workflow, and workers whose reports are collected. */
import type { TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { type AnyStateMachine, assign, fromPromise, setup } from 'xstate';
import * as quorate from '../../../../client/index.js';
import { follow } from '../../client-of.js';

export const DAY_MS = 86_400_000;

type Charge = (input: unknown, key: string, signal: AbortSignal) => Promise<unknown>;

export const orderMachine = (charge: Charge = async () => 'receipt', onPaid = (): unknown => undefined) =>
  setup({
    types: { context: {} as { notes: unknown[] }, input: {} as unknown[] | undefined },
    actors: { charge: fromPromise(({ input, self, signal }) => charge(input, self.id, signal)) },
  }).createMachine({
    id: 'order',
    context: ({ input }) => ({ notes: input ?? [] }),
    initial: 'waiting',
    on: {
      note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event['text']] }) },
      poison: { actions: assign({ notes: () => JSON.parse('{') as never }) },
    },
    states: {
      waiting: { after: { [30 * DAY_MS]: 'expired' }, on: { pay: 'charging' } },
      charging: {
        invoke: {
          src: 'charge',
          input: ({ event }) => event['amount'] as unknown,
          onDone: {
            target: 'paid',
            actions: assign({ notes: ({ context, event }) => [...context.notes, event.output] }),
          },
          onError: {
            target: 'waiting',
            actions: assign({ notes: ({ context, event }) => [...context.notes, event.error] }),
          },
        },
        on: { back: 'waiting' },
      },
      paid: { entry: onPaid, on: { ship: 'shipped' } },
      expired: {},
      shipped: { type: 'final' },
    },
    output: () => 'thanks',
  });

export async function stage(
  t: TestContext,
  machine: AnyStateMachine = orderMachine(),
  options?: quorate.WorkflowOptions,
) {
  const cluster = await testCluster({ seed: 1 });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = await cluster.client();
  const orders = quorate.createWorkflow(client, 'orders', machine, options);
  /** What `onError` got, as "id: message". */
  const reports: string[] = [];
  const onError = (error: unknown, id?: string) => reports.push(`${id}: ${(error as Error).message}`);
  /** Starts a worker in a process of its own. */
  const work = async (own = machine, more = options) => {
    const [process, stop] = [await cluster.client(), new AbortController()];
    const working = quorate
      .createWorkflow(process, 'orders', own, more)
      .work({ onError, ttlMs: 3_000, signal: stop.signal });
    const outcome = follow(working);
    await cluster.advance('2s');
    return { process, outcome, stop: () => (stop.abort(), cluster.until(working)) };
  };
  const stateOf = async (id: string) => {
    await cluster.advance(200);
    const { value, status } = (await orders.snapshot(id)) ?? {};
    return status === 'setAside' ? status : (value as unknown);
  };
  const notesOf = async (id: string) => (await orders.snapshot(id))?.context.notes as unknown;
  const keys = async () =>
    (await client.text.list('orders/')).entries.map(({ key }) => key).filter((key) => !key.includes('partition'));
  return { cluster, client, orders, reports, work, stateOf, notesOf, keys };
}
