/** `quorate test-server` in a process of its own, and small clients of its control requests and its etcd API. */
import assert from 'node:assert/strict';
import { on } from 'node:events';
import type { listLeases, stateOf } from '../../../test-kit/test-server/state.js';
import { methodsOf } from '../../../transport/etcd-api/schema.js';
import { answerOf, bodiesOf, framed, openSession } from '../../transport/etcd-api/raw-client.js';
import { Program, quoratePath } from '../../support/programs.js';

type State = ReturnType<typeof stateOf> & { readonly leases: Awaited<ReturnType<typeof listLeases>> };
type Answer = State & Readonly<Record<'url' | 'target' | 'lease', string>>;

/** The fields of etcd's responses that the tests read. */
interface EtcdResponse {
  readonly ID: string;
  readonly TTL: string;
  readonly key: string;
  readonly token: string;
  readonly error?: string;
  readonly count?: string;
  readonly members: readonly { readonly clientURLs: readonly string[] }[];
  readonly events: readonly { readonly type: string }[];
}

export async function startServer(...flags: string[]) {
  const server = new Program(process.execPath, [quoratePath, 'test-server', '--stop-with-stdin', ...flags]);
  const [line] = await server.printed(/.*\n/, 'stdout');
  const ready = JSON.parse(line) as { endpoint: string; control: string; seed: number };
  const request = async (method: string, path: string, body: string | null): Promise<Answer> => {
    const response = await fetch(`${ready.control}/${path}`, { method, body });
    const answer = (await response.json()) as Answer & { error: string };
    if (!response.ok) throw new Error(`${response.status} ${answer.error}`);
    return answer;
  };
  return {
    ...ready,
    child: server.child,
    ended: server.ended.then(({ code, stderr }) => `exit code ${code}: ${stderr}`),
    post: (path: string, body: string | null = null) => request('POST', path, body),
    state: (): Promise<State> => request('GET', 'state', null),
  };
}

export async function callJson(url: string, path: string, body: object, headers = {}): Promise<EtcdResponse> {
  const init = { method: 'POST', body: JSON.stringify(body), headers: { ...headers, connection: 'close' } };
  return (await (await fetch(`${url}/v3/${path}`, init)).json()) as EtcdResponse;
}

/** Opens a gRPC stream that requires a leader, sends one request and awaits its response. A reset ends it. */
export async function openStream(url: string, service: 'Lease' | 'Watch', first: object) {
  const method = methodsOf(`etcdserverpb.${service}`).find(({ requestStream }) => requestStream);
  assert.ok(method);
  const { request, response, path } = method;
  const raw = await openSession(Number(new URL(url).port));
  const stream = raw.open(path, { hasleader: 'true' });
  const ended = answerOf(stream);
  const chunks = on(stream, 'data');
  const bodies: Buffer[] = [];
  const next = async (): Promise<EtcdResponse> => {
    if (bodies.length === 0) bodies.push(...bodiesOf(((await chunks.next()).value as [Buffer])[0]));
    const message = response.decode(bodies.shift() as Buffer);
    return response.toObject(message, { longs: String, enums: String, defaults: true }) as EtcdResponse;
  };
  stream.write(framed(request.encode(request.fromObject(first)).finish()));
  await next();
  return { stream, next, ended };
}
