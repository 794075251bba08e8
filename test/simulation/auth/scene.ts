/** The stage for scripts with users: logins, and requests that are handed to one member as a given principal. */
import '../engine/small-limits.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import type { Client } from '../../../client/index.js';
import type { Principal } from '../../../common/api/principal.js';
import type { RequestId } from '../../../common/api/store-types.js';
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { replace } from '../../model/replace.js';
import { rangeRequest } from '../../store/kv-steps.js';
import type { ClusterMember, ClusterTwist } from '../engine/cluster.js';
import { connectClient } from '../members/machines.js';
import { type Scene, scripted } from '../members/scene.js';

export const passwordOf = (name: string): string => `the password of ${name}`;

const login = (s: Scene, username: string, timeoutMs = 10_000): Promise<Client> =>
  s.done(connectClient(s.cluster, timeoutMs, { username, userPassword: passwordOf(username) }));

/** Adds root and these users, enables auth, and returns root's client. */
export async function enableAuth(s: Scene, ...users: readonly string[]): Promise<Client> {
  const { auth } = s.client;
  for (const name of ['root', ...users]) await s.done(auth.userAdd(name, passwordOf(name)));
  await s.done(auth.userGrantRole('root', 'root'));
  await s.done(auth.enable());
  return login(s, 'root');
}

/** Gives the user a role of the prefix's name. */
export async function grant({ auth }: Client, user: string, prefix: string): Promise<void> {
  await auth.roleAdd(prefix);
  await auth.roleGrantPermission(prefix, prefix, 'readwrite', { prefix: true });
  await auth.userGrantRole(user, prefix);
}

export const send = (to: ClusterMember, principal: Principal, request: Request, id: RequestId | null = null) =>
  new Promise<Answer>((answer) =>
    to.node?.request([{ request, principal, id, timeout_ms: 1_000, term: null, answer }]),
  );

export const localRead = (key: string): Request => ({
  op: 'kv.range',
  body: rangeRequest(key, { serializable: true }),
});

export const textOf = (answer: Answer): string => (answer.ok ? 'ok' : answer.error.message);

/** `base`, with further changes to the ports. */
export const withPorts =
  (base: ClusterTwist | undefined, change: (ports: NodePorts, name: string) => Partial<NodePorts>): ClusterTwist =>
  (name) => {
    const given = base?.(name) ?? {};
    const ports = (real: NodePorts): NodePorts => {
      const twisted = given.ports?.(real) ?? real;
      return { ...twisted, ...change(twisted, name) };
    };
    return { ...given, ports };
  };

/** Stops a member from applying entries, until the function that it returns is called. Its log keeps growing. */
export type Hold = (name: string) => () => void;

export const scriptedWithHolds =
  (script: (s: Scene, hold: Hold) => Promise<void>) => (seed: number, twist?: ClusterTwist) => {
    const holds = new Map<string, Promise<void>>();
    const hold: Hold = (name) => {
      let release = (): void => undefined;
      holds.set(name, new Promise((resolve) => (release = resolve)));
      return release;
    };
    const holding = withPorts(twist, ({ kv }, name) => ({
      kv: replace(kv, { apply: (entries) => Promise.resolve(holds.get(name)).then(() => kv.apply(entries)) }),
    }));
    return scripted((s) => script(s, hold))(seed, holding);
  };
