/** Simulated clients: few keys, unique values, one operation at a time each, retries under the same request id. */
import { errors } from '../../../common/api/errors.js';
import { ANONYMOUS, type Principal } from '../../../common/api/principal.js';
import type { RequestId } from '../../../common/api/store-types.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { Answerer, Question, ClientNetwork } from './client-api.js';
import type { History } from '../checks/history.js';
import { type Input, isRead, type Output, type ReadInput } from '../checks/model.js';
import { isRefusal, outputOf, outputOfError, requestOf, tagOf } from './operations.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';

export interface ClientSettings {
  readonly clients: number;
  /** Mean pause between two operations of one client. */
  readonly pause_ms: number;
  readonly timeout_ms: number;
  readonly deadline_ms: number;
  /** Requests carry ids, so that a retry is safe. Without: one attempt. */
  readonly ids: boolean;
  readonly compactions: boolean;
  /** Every fourth value is padded to this size. */
  readonly large_value_bytes?: number;
  /** By default, the clients are anonymous. */
  readonly principal?: Principal;
}

export interface Load {
  readonly counts: { called: number; answered: number; unknown: number; attempts: number; local: number };
  /** One more client compacts, in the same history. */
  compact(revision: number): void;
  /** Ask no more. */
  stop(): void;
}

interface Client {
  readonly name: string;
  readonly identity: Uint8Array;
  numbered: number;
  /** Consecutive writes whose retry came too late to learn their outcome. */
  expired: number;
}

/** After so many it asks what time it is, so to speak: the product's client does so before a write. */
const EXPIRED_IN_A_ROW = 3;
const readOfNow: Input = { type: 'read', key: null, revision: 0, serializable: false };

const keys = ['a', 'b', 'c', 'd', 'e'];

export function startClients(
  world: World,
  clientNetwork: ClientNetwork,
  history: History,
  settings: ClientSettings,
): Load {
  const chance = world.chance.fork();
  const counts = { called: 0, answered: 0, unknown: 0, attempts: 0, local: 0 };
  let stopped = false;
  /** What the clients have seen so far, from which they make their next guesses. */
  const seen = { revision: 1, index: 0, mods: new Map<string, number>() };

  const look = (output: Output): void => {
    if (output.type === 'error') return;
    seen.revision = Math.max(seen.revision, output.revision);
    if (output.type === 'kvs' || output.type === 'swapped') for (const kv of output.kvs) seen.mods.set(kv.key, kv.mod);
  };

  const { timeout_ms, principal = ANONYMOUS } = settings;
  const questionOf = (input: Input, id: RequestId | null): Question => ({
    request: requestOf(input),
    id,
    timeout_ms,
    principal,
  });

  const pause = (client: Client): void => {
    world.after(settings.pause_ms * 2 * chance.fraction(), () => next(client));
  };

  const next = (client: Client): void => {
    if (stopped) return;
    const value_bytes = counts.called % 4 === 0 ? (settings.large_value_bytes ?? 0) : 0;
    const drawn = drawInput(chance, seen, settings, `${client.name}-${counts.called}`.padEnd(value_bytes));
    const input = client.expired >= EXPIRED_IN_A_ROW ? readOfNow : drawn;
    counts.called++;
    if (isRead(input) && input.serializable) return readLocally(client, input);
    call(client, input, () => pause(client));
  };

  const call = (client: Client, input: Input, then: () => void): void => {
    const since = seen.index;
    client.numbered++;
    const id: RequestId | null =
      settings.ids && !isRead(input) ? { client: client.identity, number: client.numbered, since } : null;
    const end = history.call(client.name, input, tagOf(input, id));
    const until_ms = world.now_ms() + settings.deadline_ms;
    const finish = (output: Output | null): void => {
      if (output === null) counts.unknown++;
      else {
        counts.answered++;
        client.expired = 0;
        look(output);
      }
      end(output);
      then();
      if (id !== null && chance.happens(0.15)) askAgainLate(input, id);
    };
    attempt(client, input, id, until_ms, finish);
  };

  /** A copy of a request that arrives after its client stopped waiting. It must not be applied again. */
  const askAgainLate = (input: Input, id: RequestId): void => {
    world.after(chance.below(200, 5000), () => {
      if (stopped) return;
      clientNetwork.pending('leader', questionOf(input, id), () => undefined);
    });
  };

  /** Asks until something settles it or time is up. A read, or a write with an id, may be asked again. */
  const attempt = (
    client: Client,
    input: Input,
    id: RequestId | null,
    until_ms: number,
    finish: (output: Output | null) => void,
  ): void => {
    counts.attempts++;
    let over = false;
    const again = (): void => {
      if (over) return;
      over = true;
      timer.cancelled = true;
      const repeatable = id !== null || isRead(input);
      if (!repeatable || world.now_ms() >= until_ms || stopped) return finish(null);
      world.after(20 * chance.fraction(), () => attempt(client, input, id, until_ms, finish));
    };
    const timer = world.after(settings.timeout_ms, again);
    const settle = (output: Output): void => {
      if (over) return;
      over = true;
      timer.cancelled = true;
      finish(output);
    };
    /** Too late: its outcome is no longer recorded, and a retry only makes the log longer. */
    const forget = (): void => {
      if (over) return;
      over = true;
      timer.cancelled = true;
      client.expired++;
      finish(null);
    };
    /** Settled, it was said: nothing was done. */
    const refuse = (): void => {
      const tag = tagOf(input, id);
      if (tag !== null) history.refused.push(tag);
      if (over) return;
      over = true;
      timer.cancelled = true;
      finish(null);
    };
    const question = questionOf(input, id);
    const to = isRead(input) && chance.happens(0.5) ? 'anyone' : 'leader';
    const sent = clientNetwork.pending(to, question, (answer) => {
      if (!answer.ok) {
        const output = outputOfError(answer.error);
        if (output !== null) return settle(output);
        if (answer.error.message === errors.RequestExpired.message) return forget();
        return isRefusal(answer.error) ? refuse() : again();
      }
      seen.index = Math.max(seen.index, answer.header.raft_index);
      if ('result' in answer) settle(outputOf(input, answer.result));
      else again();
    });
    // No member listens, which counts as an immediate error.
    if (!sent) world.after(1, again);
  };

  const readLocally = (client: Client, input: ReadInput): void => {
    let over = false;
    const finish = (): void => {
      if (over) return;
      over = true;
      pause(client);
    };
    const question = questionOf(input, null);
    const to = chance.happens(0.5) ? 'anyone' : { member: `n${chance.below(1, 4)}` };
    clientNetwork.pending(to, question, (answer, by: Answerer, answeredBefore) => {
      if (answer.ok && 'result' in answer) {
        counts.local++;
        const output = outputOf(input, answer.result);
        history.local.push({ member: by.name, input, output, answeredBefore });
      }
      finish();
    });
    world.after(settings.timeout_ms, finish);
  };

  for (let i = 0; i < settings.clients; i++) {
    const client: Client = { name: `c${i}`, identity: chance.bytes(16), numbered: 0, expired: 0 };
    world.after(settings.pause_ms * chance.fraction(), () => next(client));
  }
  let compactor: Client | undefined;
  let isCompacting = false;
  const compact = (revision: number): void => {
    if (stopped || isCompacting || !settings.ids) return;
    compactor ??= { name: 'compactor', identity: chance.bytes(16), numbered: 0, expired: 0 };
    isCompacting = true;
    call(compactor, { type: 'compact', revision: Math.max(1, revision) }, () => (isCompacting = false));
  };
  return { counts, compact, stop: () => void (stopped = true) };
}

function drawInput(
  chance: Chance,
  seen: { readonly revision: number; readonly mods: ReadonlyMap<string, number> },
  settings: ClientSettings,
  value: string,
): Input {
  const key = chance.pick(keys);
  const drawn = chance.below(0, 100);
  if (drawn < 30) return { type: 'put', key, value };
  if (drawn < 45) {
    const revision = chance.happens(0.2) ? Math.max(0, seen.revision + chance.below(-20, 4)) : 0;
    return { type: 'read', key: chance.happens(0.3) ? null : key, revision, serializable: false };
  }
  if (drawn < 52) return { type: 'read', key: chance.happens(0.3) ? null : key, revision: 0, serializable: false };
  if (drawn < 60) {
    const [a = '', b = ''] = chance.shuffled(keys);
    return { type: 'readBoth', keys: [a, b], serializable: chance.happens(0.4) };
  }
  if (drawn < 72) return { type: 'read', key: chance.happens(0.3) ? null : key, revision: 0, serializable: true };
  // Without an id, the outcome of an unanswered deletion stays unknown. Too many make the history undecidable.
  if (drawn < 80) return settings.ids ? { type: 'delete', key } : { type: 'put', key, value };
  if (drawn < 92) {
    const expected = chance.happens(0.8) ? (seen.mods.get(key) ?? 0) : 0;
    return { type: 'swap', key, expected, value };
  }
  if (drawn < 98 || !settings.compactions || !settings.ids) {
    const [a = '', b = ''] = chance.shuffled(keys);
    return { type: 'putBoth', keys: [a, b], value };
  }
  return { type: 'compact', revision: Math.max(1, seen.revision + chance.below(-30, 3)) };
}
