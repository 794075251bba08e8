/** Clients for tests, over any link or on a scripted one with a manual clock, and ways to check their calls. */
import assert from 'node:assert/strict';
import { QuorateError } from '../../common/api/errors.js';
import { createClient, openConnection } from '../../client/client.js';
import type { Client, ConnectOptions } from '../../client/types.js';
import { type ManualClock, manualClock, sameChance, turn } from './manual-clock.js';
import { type ScriptedLink, scriptedLink, type Sent } from './scripted-link.js';

export const clientOver = async (...given: Parameters<typeof openConnection>): Promise<Client> =>
  createClient(await openConnection(...given));

export interface Bench {
  readonly client: Client;
  readonly link: ScriptedLink;
  readonly clock: ManualClock;
  /** The messages sent since the last call of this. */
  readonly sent: () => Promise<Sent[]>;
}

/** The client already knows the cluster, unless it is `unprimed`. */
export async function benchOf(options: ConnectOptions & { readonly unprimed?: boolean } = {}): Promise<Bench> {
  const { unprimed = false, ...given } = options;
  const link = scriptedLink();
  const clock = manualClock();
  const client = await clientOver({ random: sameChance, clock, link, ...given }, () => assert.fail('a link is given'));
  const bench: Bench = {
    client,
    link,
    clock,
    sent: async () => {
      await turn();
      return link.sent.splice(0);
    },
  };
  if (!unprimed) await prime(bench);
  return bench;
}

async function prime({ client, link }: Bench): Promise<void> {
  const asked = client.kv.get('prime');
  await turn();
  for (const sent of link.sent.splice(0)) sent.answerAll();
  await asked;
}

/** Shows the client that its link is fast, so that it fills its messages. */
export async function widenWindow({ client, sent }: Bench): Promise<void> {
  const call = client.kv.put('wide', new Uint8Array(60_000));
  for (const message of await sent()) message.answerAll();
  await call;
}

/** The error that `call` ends with. */
export async function errorOfCall(call: Promise<unknown>): Promise<QuorateError> {
  const error = await call.then(
    () => assert.fail('the call succeeded'),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof QuorateError, String(error));
  return error;
}

/** What has become of a call so far. */
export function follow<T>(call: Promise<T>): { state: 'open' | 'ok' | 'failed'; value?: T; error?: QuorateError } {
  const seen: ReturnType<typeof follow<T>> = { state: 'open' };
  call.then(
    (value) => Object.assign(seen, { state: 'ok', value }),
    (error: unknown) => Object.assign(seen, { state: 'failed', error }),
  );
  return seen;
}
