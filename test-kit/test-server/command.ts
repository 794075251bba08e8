/** The declaration of a control request, and the check of its parameters. */
import type { Kind } from '../../server/config/flag-types.js';
import type { Hosts } from './port.js';
import { quoted, Refusal } from './refusal.js';
import type { ServedCluster } from './served-cluster.js';
import { stateOf } from './state.js';

/** The test server as control requests see it. */
export interface Controlled {
  readonly hosts: Hosts;
  /** Waits for a reset that is under way. */
  current(): Promise<ServedCluster>;
  reset(options: { readonly members?: number; readonly seed?: number }): Promise<ServedCluster>;
  stop(): void;
}

export interface Command {
  readonly method: 'GET' | 'POST';
  run(server: Controlled, texts: URLSearchParams): Promise<object>;
}

type Kinds<Values> = { readonly [Name in keyof Values]: Kind<Values[Name]> };

export const command = <Values>(
  method: Command['method'],
  kinds: Kinds<Values>,
  run: (server: Controlled, values: Partial<Values>) => Promise<object>,
): Command => ({ method, run: (server, texts) => run(server, readValues(kinds, texts)) });

/** A request that changes the cluster. It answers with the fields that `run` returns and with the new state. */
export const change = <Values>(
  kinds: Kinds<Values>,
  run: (served: ServedCluster, values: Partial<Values>, hosts: Hosts) => object | Promise<object>,
): Command =>
  command('POST', kinds, async (server, values) => {
    const served = await server.current();
    return { ...(await served.change(() => run(served, values, server.hosts))), ...stateOf(served) };
  });

export function needed<T>(name: string, value: T | undefined, kind: Kind<T>): T {
  if (value !== undefined) return value;
  throw new Refusal(400, `${name} is missing: expected ${kind.takes}`);
}

function readValues(kinds: Readonly<Record<string, Kind<unknown>>>, texts: URLSearchParams): object {
  const values: Record<string, unknown> = {};
  for (const [name, text] of texts) {
    const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
    if (kind === undefined) {
      const known = Object.keys(kinds).join(', ') || 'none';
      throw new Refusal(400, `${quoted(name)} is not a parameter of this request; valid parameters: ${known}`);
    }
    if (name in values) throw new Refusal(400, `${name} is set twice; remove one`);
    values[name] = text === '' ? undefined : kind.read(text);
    if (values[name] === undefined) throw new Refusal(400, `${name} is ${quoted(text)}; it must be ${kind.takes}`);
  }
  return values;
}
